import { format } from 'node:util';
import { expect, it, vi } from 'vitest';
import { consoleArgs, pinoLog, toLog, winstonLog } from '../../src/core/log.ts';

it('log adapters rename fields that would overwrite the level or the message', () => {
  const log = vi.fn();
  const fields = { level: 1, msg: 2, message: 3 };
  winstonLog({ log })('warn', 'late', fields);
  expect(log).toHaveBeenLastCalledWith('warn', 'late', { _level: 1, msg: 2, _message: 3 });
  pinoLog({ warn: log } as never)('warn', 'late', fields);
  expect(log).toHaveBeenLastCalledWith({ _level: 1, _msg: 2, message: 3 }, 'late');
});

it('log adapters keep the fields when the message looks like a format string', () => {
  const log = vi.fn();
  winstonLog({ log })('fatal', 'GET /%d0', { id: 1 });
  expect(log.mock.calls).toEqual([[{ level: 'error', message: 'GET /%d0', id: 1 }]]);
  expect(format(...consoleArgs('GET /%d0', { id: 1 }))).toBe('GET /%d0 { id: 1 }');
});

it('pinoLog passes on both an `err` and an `error` field', () => {
  const warn = vi.fn();
  pinoLog({ warn } as never)('warn', 'late', { err: 'one', error: 'other' });
  expect(warn).toHaveBeenCalledWith({ err: 'one', error: 'other' }, 'late');
});

it('winstonLog serializes nested errors, even cyclic ones', () => {
  const log = vi.fn();
  const inner = new Error('inner');
  inner.cause = new AggregateError([inner], 'outer');
  winstonLog({ log })('error', 'failed', { error: inner.cause });
  expect(JSON.parse(JSON.stringify(log.mock.lastCall))).toMatchObject([
    'error',
    'failed',
    { error: { errors: [{ message: 'inner', cause: 'outer' }] } },
  ]);
});

it('toLog rejects a logger without an `error` method', () => {
  expect(() => toLog({ warn() {} } as never)).toThrow(/^log is/);
});
