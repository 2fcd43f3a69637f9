import { format } from 'node:util';
import { expect, it, vi } from 'vitest';
import { consoleValues, pinoLog, toLog, winstonLog } from '../../../src/base/core/log.js';

it('renames fields that would replace the level or the text of a line', () => {
  const log = vi.fn();
  const fields = { level: 1, msg: 2, message: 3 };
  winstonLog({ log })('warn', 'late', fields);
  expect(log).toHaveBeenLastCalledWith('warn', 'late', { _level: 1, msg: 2, _message: 3 });
  pinoLog({ warn: log } as never)('warn', 'late', fields);
  expect(log).toHaveBeenLastCalledWith({ _level: 1, _msg: 2, message: 3 }, 'late');
});

it('keeps the fields of a text that looks like a format', () => {
  const log = vi.fn();
  winstonLog({ log })('fatal', 'GET /%d0', { id: 1 });
  expect(log.mock.calls).toEqual([[{ level: 'error', message: 'GET /%d0', id: 1 }]]);
  expect(format(...consoleValues('GET /%d0', { id: 1 }))).toBe('GET /%d0 { id: 1 }');
});

it('gives both err and error to pino', () => {
  const warn = vi.fn();
  pinoLog({ warn } as never)('warn', 'late', { err: 'one', error: 'other' });
  expect(warn).toHaveBeenCalledWith({ err: 'one', error: 'other' }, 'late');
});

it('makes JSON of inner errors, also in a cycle', () => {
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

it('refuses a logger without the method error', () => {
  expect(() => toLog({ warn() {} } as never)).toThrow(/^log is/);
});
