import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { toLog } from '../../src/core/log.ts';
import { Reporter } from '../../src/core/report.ts';
import { TimeoutError } from '../../src/entries/core.ts';
import { VirtualClock } from '../../src/tools/testing/virtual-clock.ts';
import { catchWarnings } from '../support/warnings.ts';

const error = new Error('disk 1 is full');

describe('Reporter.failures', () => {
  it('passes the error and details to `onError` instead of the log', () => {
    const [onError, log] = [vi.fn(), vi.fn()];
    new Reporter<[string]>({ onError, log }).failures('a load failed')(error, 'key');
    expect([onError.mock.calls, log.mock.calls]).toEqual([[[error, 'key']], []]);
  });

  it('writes each failure to the log, with its fields', () => {
    const log = vi.fn();
    const report = new Reporter<[string]>({ log }).failures('a load failed', (key: string) => ({ key }));
    for (const key of ['a', 'b']) report(error, key);
    expect(log.mock.calls).toEqual(['a', 'b'].map((key) => ['error', 'a load failed', { key, error }]));
  });

  it('warns with the fields, the reason and the stack', () => {
    const warnings = catchWarnings();
    new Reporter<[string]>({}).failures('a load failed', (key: string) => ({ key }))(error, 'a');
    expect(warnings).toEqual([{ message: 'a load failed (key: a): disk 1 is full', detail: error.stack }]);
  });

  it('warns about each kind of error at most once a minute', () => {
    const [warnings, clock] = [catchWarnings(), new VirtualClock()];
    const report = new Reporter({ clock }).failures('it failed');
    const errors = [error, new Error('disk 2 is full'), new TimeoutError('a', 1), new TimeoutError('b', 1)];
    for (const ms of [59_999, 1, 0]) {
      for (const one of errors) report(one);
      clock.advance(ms);
    }
    expect(warnings.map(({ code }) => code)).toEqual([undefined, 'timeout', undefined, 'timeout']);
  });

  it('throttles warnings about final failures separately from warnings about retried failures', () => {
    const warnings = catchWarnings();
    const clock = new VirtualClock();
    const report = new Reporter<[boolean]>({ clock }).failures('it failed', (isDead: boolean) => ({ isDead }));
    for (let round = 0; round < 2; round++) {
      for (const isDead of [false, true, false, true, true]) report(error, isDead);
      clock.advance(10_000);
    }
    expect(warnings.map(({ message }) => /isDead: \w+|\d more/.exec(message)![0])).toEqual([
      'isDead: false',
      'isDead: true',
      '2 more',
      '3 more',
    ]);
  });

  it('tracks 100 kinds of error, and evicts the oldest', () => {
    const warnings = catchWarnings();
    const report = new Reporter({ clock: new VirtualClock() }).failures('it failed');
    for (const code of [...Array(101).keys(), 1, 0]) report({ code: String(code) });
    expect(warnings.slice(100).map(({ code }) => code)).toEqual(['100', '0']);
  });

  it('falls back to `console.warn` when `process` is undefined', () => {
    const printed = vi.spyOn(console, 'warn').mockImplementation(() => {});
    onTestFinished(() => printed.mockRestore());
    vi.stubGlobal('process', undefined);
    try {
      new Reporter({ clock: new VirtualClock() }).failures('it failed')(error);
    } finally {
      vi.unstubAllGlobals();
    }
    expect(printed.mock.calls).toEqual([['QuorateWarning: it failed: disk 1 is full']]);
  });

  it.each(['info', { level: 'info' }])('refuses the `log` %j', (log) => {
    expect(() => new Reporter({ log } as never).failures('it failed')).toThrow(
      expect.objectContaining({ option: 'log' }),
    );
  });

  it('refuses an `onError` that is not a function', () => {
    expect(() => new Reporter({ onError: 'ignore' } as never).failures('it failed')).toThrow('onError is "ignore"');
  });
});

it('`warn` writes to a log every time, but emits a process warning only once', () => {
  const [warnings, log] = [catchWarnings(), vi.fn()];
  for (const options of [{ log }, { log }, {}, {}]) new Reporter(options).warn('overflow', 'this is odd');
  expect([log.mock.calls.length, warnings]).toEqual([2, [{ message: 'this is odd', code: 'overflow' }]]);
});

it('`warnOnce` logs each kind of warning once for each reporter', () => {
  const log = vi.fn();
  for (const own of [new Reporter({ log }), new Reporter({ log })])
    for (const kind of 'aba') own.warnOnce('overflow', kind);
  expect(log.mock.calls.map(([, message]) => String(message)).join('')).toBe('abab');
});

describe('toLog', () => {
  const methods = () => ({ warn: vi.fn(), error: vi.fn(), log: vi.fn() });

  it('calls pino with the fields first and the error as `err`', () => {
    const pino = { ...methods(), child: vi.fn() };
    toLog(pino)('error', 'it failed', { key: 'a', error });
    expect(pino.error.mock.calls).toEqual([[{ key: 'a', err: error }, 'it failed']]);
  });

  it('passes winston an error whose message and stack survive JSON serialization', () => {
    const winston = { ...methods(), child: vi.fn(), transports: [] };
    toLog(winston)('fatal', 'it failed', { error });
    expect(JSON.parse(JSON.stringify(winston.log.mock.calls))).toMatchObject([
      ['error', 'it failed', { error: { message: error.message, stack: error.stack } }],
    ]);
  });

  it('calls a console with the message first, and skips levels that it lacks', () => {
    const output = methods();
    for (const level of ['trace', 'info', 'fatal'] as const) toLog(output)(level, 'it failed', { error });
    expect(output.error.mock.calls).toEqual([['it failed', { error }]]);
  });
});
