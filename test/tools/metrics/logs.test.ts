import { EventEmitter } from 'node:events';
import { Writable } from 'node:stream';
import { Console } from 'node:console';
import { describe, expect, it, vi } from 'vitest';
import { pinoLog, winstonLog } from '../../../src/core/log.ts';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import { consoleLog, countLines, logEvents, logMetrics, Metrics } from '../../../src/entries/metrics.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { groupOf } from '../../replication/membership/members.ts';
import { StoreCluster } from '../../services/coordination/embedded/store-cluster.ts';

/** Creates stub functions that record their name and arguments in `calls`. */
function callRecorder(): {
  readonly calls: unknown[][];
  readonly record: (name: string) => (...values: unknown[]) => void;
} {
  const calls: unknown[][] = [];
  return {
    calls,
    record:
      (name) =>
      (...values) =>
        void calls.push([name, ...values]),
  };
}

const error = new Error('broken');

describe('log adapters', () => {
  it('`pinoLog` passes the fields before the message, and renames `error` to `err`', () => {
    const { calls, record } = callRecorder();
    const levels = ['trace', 'debug', 'info', 'warn', 'error', 'fatal'] as const;
    const logger = Object.fromEntries(levels.map((level) => [level, record(level)]));
    const log = pinoLog(logger as Parameters<typeof pinoLog>[0]);
    log('warn', 'snapshot failed', { index: 7, error });
    log('info', 'ready');
    expect(calls).toEqual([
      ['warn', { index: 7, err: error }, 'snapshot failed'],
      ['info', {}, 'ready'],
    ]);
  });

  it("`winstonLog` passes the message before the fields, and maps to winston's levels", () => {
    const { calls, record } = callRecorder();
    const log = winstonLog({ log: record('log') });
    log('fatal', 'over', { error });
    log('trace', 'step');
    expect(calls).toEqual([
      ['log', 'error', 'over', { error: { name: error.name, message: error.message, stack: error.stack } }],
      ['log', 'silly', 'step', undefined],
    ]);
  });

  it("passes `err` to pino unchanged, and respects an error's `toJSON` redaction", () => {
    const { calls, record } = callRecorder();
    const careful = Object.assign(new Error('refused'), { token: 'hunter2' });
    Object.defineProperty(careful, 'toJSON', { value: () => ({ status: 401 }) });
    pinoLog({ warn: record('warn') } as never)('warn', 'a', { err: error, other: careful });
    winstonLog({ log: record('log') })('warn', 'a', { error: new Error('outer', { cause: careful }) });
    expect((calls[0]![1] as { err: unknown }).err).toBe(error);
    expect(JSON.stringify(calls).match(/hunter2|"status":401/g)).toEqual(['"status":401', '"status":401']);
  });

  it('`consoleLog` writes to stderr and leaves stdout untouched', () => {
    const written = { stdout: '', stderr: '' };
    const stream = (name: keyof typeof written): Writable =>
      new Writable({ write: (chunk, _, done) => ((written[name] += String(chunk)), done()) });
    const log = consoleLog(new Console(stream('stdout'), stream('stderr')));
    log('info', 'leader changed', { leader: 'a' });
    log('trace', 'step');
    expect(written).toEqual({ stdout: '', stderr: "info: leader changed { leader: 'a' }\ntrace: step\n" });
  });

  it('`countLines` counts lines by level, starting every level at 0', () => {
    const log = countLines(() => {});
    log('warn', 'a');
    log('warn', 'b');
    const metrics = new Metrics();
    metrics.add(logMetrics(log));
    const { body } = metrics.render();
    expect(body).toContain('quorate_log_lines_total{level="warn"} 2\n');
    expect(body).toContain('quorate_log_lines_total{level="fatal"} 0\n');
  });

  it('`logEvents` logs the events of a node', async () => {
    const cluster = await StoreCluster.start();
    const { calls, record } = callRecorder();
    const member = cluster.members.get('a')!;
    logEvents(member.node, record('log'));
    await cluster.kill(cluster.leader === 'a' ? 'b' : cluster.leader!);
    member.node.emit('snapshotFailed', error);
    expect(calls).toContainEqual(['log', 'warn', 'snapshot failed', { error }]);
  });
});

it('`countLines` accepts a logger object, and logs `fatal` lines through its `error` method', () => {
  const logger = { warn: vi.fn(), error: vi.fn() };
  const log = countLines(logger);
  log('fatal', 'over', { id: 1 });
  expect([logger.error.mock.calls, log.status().fatal]).toEqual([[['over', { id: 1 }]], 1]);
});

it.each([
  ['leader', null, 'warn', { leader: null }],
  ['leader', 'b', 'info', { leader: 'b' }],
  ['tooLarge', { index: 3 }, 'warn', { index: 3 }],
  ['installed', 7, 'info', { index: 7 }],
])('logs the event %s with %j at level %s', (event, value, level, fields) => {
  const node = new EventEmitter();
  const log = vi.fn();
  logEvents(node, log);
  node.emit(event, value);
  expect(log.mock.calls).toEqual([[level, expect.any(String), fields]]);
});

it('`logEvents` writes the same lines for `Heartbeats` as their option `log`', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const [own, log] = [vi.fn(), vi.fn()];
  await using a = new Heartbeats({ transport: network.transport('a'), gpid: '127.0.0.1:1:1:1', clock, log: own });
  await using b = new Heartbeats({ transport: network.transport('b'), gpid: '127.0.0.1:2:1:2', clock });
  logEvents(a, log);
  a.watch('b');
  b.beatTo('a');
  await clock.run(10);
  b.stopBeatingTo('a');
  await clock.run(10_000);
  expect(log.mock.calls.map(([, event]) => event as string)).toEqual(['peer trusted', 'peer suspected']);
  expect(log.mock.calls).toEqual(own.mock.calls);
  expect([a.listenerCount('failed'), a.listenerCount('error')]).toEqual([0, 0]);
});

it('`logEvents` logs the changes of a `Membership`, and leaves its errors unhandled', async () => {
  const [a] = await groupOf('a', 'b');
  const log = vi.fn();
  const errorListeners = a!.listenerCount('error');
  logEvents(a!, log);
  const member = a!.member('b')!;
  a!.emit('failed', member);
  a!.emit('recovered', member);
  const fields = { member: 'b', address: member.address, run: member.run };
  expect(log.mock.calls).toEqual([
    ['warn', 'member failed', fields],
    ['info', 'member recovered', fields],
  ]);
  expect(a!.listenerCount('error')).toBe(errorListeners);
});
