import { expect, it, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { UnconfirmedError } from '../../../src/engines/client/errors.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ATTEMPT_MS, Link } from '../../../src/services/engine-client/link.ts';
import { drive } from '../jobs/drive.ts';
import { unavailable, never } from '../jobs/world.ts';

function open() {
  const clock = new VirtualClock();
  const engine = { name: 'the engine', caps: { wakes: true }, close: vi.fn(async () => {}) };
  return { clock, engine, link: new Link('Jobs', engine, { clock }) };
}

it.each([
  [['failed', 'failed', 'failed'], 'failed'],
  [['unknown', 'failed', 'failed'], 'unknown'],
  [['failed', 'unknown', 'failed'], 'unknown'],
] as const)(
  'an engine call rejected after attempts with the outcomes %j has the outcome %s',
  async (outcomes, outcome) => {
    const { clock, link } = open();
    const request = vi.fn().mockRejectedValue(new QuorateError('queue-full', 'full'));
    for (const earlier of outcomes) request.mockRejectedValueOnce(unavailable(earlier));
    await expect(drive(clock, link.call(undefined, request), 100)).rejects.toMatchObject({
      code: 'queue-full',
      outcome,
    });
    expect(request).toHaveBeenCalledTimes(4);
  },
);

it('an engine call aborts each unanswered attempt, and fails at its overall timeout', async () => {
  const { clock, link } = open();
  const request = vi.fn<(signal: AbortSignal) => Promise<never>>(never);
  const call = link.call(undefined, request, 7.5 * ATTEMPT_MS);
  await expect(drive(clock, call, 1000)).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
  expect(request.mock.calls.map(([signal]) => signal.aborted)).toEqual([true, true, true, true]);
});

it('a client logs an outage once a minute, but does not throttle other failures or `onError`', async () => {
  const { clock, link } = open();
  const [log, onError] = [vi.fn(), vi.fn()];
  const reports = [{ log }, { log }, { log, onError }].map((options) =>
    link.engineFailures('a part failed', link.reporter.inherit(options)),
  );
  for (const code of ['unavailable', 'timeout', 'database-unavailable', 'unauthorized'] as const) {
    for (const report of reports) report(new QuorateError(code, code));
    await clock.run(30_000);
  }
  const outage = 'Jobs cannot reach the engine; retrying';
  expect(log.mock.calls.map((call) => String(call[1]))).toEqual([outage, outage, 'a part failed', 'a part failed']);
  expect(onError).toHaveBeenCalledTimes(4);
});

it('a client runs its shutdown steps once and in order, even if `close` is called twice', async () => {
  const { clock, engine, link } = open();
  const steps: string[] = [];
  const slowly = (name: string, ms: number) => () =>
    link.call(undefined, () => sleep(clock, ms).then(() => void steps.push(name)));
  for (const ms of [20, 30, 10]) link.adopt({ close: slowly(`part ${ms}`, ms) });
  link.adopt({ close: slowly('a part that has left', 1) })();
  engine.close.mockImplementation(async () => void steps.push('engine'));
  await drive(clock, Promise.all([link.close(slowly('flush', 5)), link.close(slowly('again', 5))]));
  expect(steps).toEqual(['part 10', 'part 20', 'part 30', 'flush', 'engine']);
});

it('a client closes even if flushing hangs, and rejects pending calls with an unknown outcome', async () => {
  const { clock, link } = open();
  const call = link.call(undefined, never, Infinity).catch((error: unknown) => error);
  await drive(clock, link.close(never), 5000);
  expect(await call).toMatchObject({ code: 'closed', outcome: 'unknown' });
});

it.each(['an error of the program', 'the reason of the signal'])(
  'an engine call rethrows %s unchanged after an attempt with an unknown outcome',
  async (what) => {
    const { clock, link } = open();
    const caller = new AbortController();
    const error = what.includes('signal') ? unavailable('failed') : new TypeError('a bug');
    const request = vi.fn(async () => {
      if (error instanceof QuorateError) caller.abort(error);
      throw error;
    });
    request.mockRejectedValueOnce(unavailable('unknown'));
    await expect(drive(clock, link.call(caller.signal, request), 100)).rejects.toBe(error);
  },
);

it('an engine call is not retried after an `UnconfirmedError`, and has an unknown outcome', async () => {
  const { clock, link } = open();
  const request = vi.fn().mockRejectedValueOnce(new UnconfirmedError('cancelled'));
  await expect(drive(clock, link.call(undefined, request), 100)).rejects.toMatchObject({ outcome: 'unknown' });
});

it('slow background requests temporarily raise the per-attempt timeout, up to `timeoutMs`', async () => {
  const { clock, link } = open();
  const taking = (seconds: number) =>
    drive(
      clock,
      link.attempt(link.closed, () => sleep(clock, seconds * 1000)),
      1000,
    ).then(
      () => 'ok',
      () => 'late',
    );
  const results: string[] = [];
  for (const seconds of [25, 1, 25, 25, 6, 25, 31, 31]) results.push(await taking(seconds));
  await clock.run(60_000);
  expect([...results, await taking(11)].join(' ')).toBe('late ok late ok ok ok late late late');
});

it.each([
  ['answers 4 requests', 12_000, 4, async () => {}],
  ['keeps answering', 30_000, 20, async () => {}],
  ['keeps failing', 5000, 20, () => Promise.reject(unavailable('failed'))],
])('with a flush deadline of 5 s, a client whose engine %s closes after %i ms', async (_, ms, count, answer) => {
  const { clock, link } = open();
  link.flushDeadline = 5000;
  const flush = async () => {
    for (let sent = 0; sent < count; sent++)
      await link.attempt(link.closed, () => sleep(clock, 3000).then(answer)).catch(() => {});
  };
  const closedAt = link.close(flush).then(() => clock.now());
  await clock.run(70_000);
  expect(await closedAt).toBe(ms);
});

it('a client still flushes briefly when its flush deadline has passed', async () => {
  const { clock, link } = open();
  link.flushDeadline = 0;
  const closedAt = link.close(() => sleep(clock, 500)).then(() => clock.now());
  await clock.run(2000);
  expect(await closedAt).toBe(500);
});

it('a component inherits `onError` from its client unless it has its own `log`', () => {
  const onError = vi.fn();
  const link = new Link('Jobs', open().engine, { onError });
  expect([{}, { log() {} }].map((options) => link.reporter.inherit(options).options.onError)).toEqual([
    onError,
    undefined,
  ]);
});

it("an outage is logged to each component's own `log`", () => {
  const { link } = open();
  const logs = [vi.fn(), vi.fn()];
  for (const log of logs) link.engineFailures('a part failed', link.reporter.inherit({ log }))(unavailable('failed'));
  expect(logs.map((log) => log.mock.calls.length)).toEqual([1, 1]);
});
