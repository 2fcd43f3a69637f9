import { expect, it } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { StoreCalls } from '../../../src/core/waiting/store-calls.ts';
import { CLOSE_MS, DRAIN_MS } from '../../../src/core/waiting/work.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

const LIMIT_MS = DRAIN_MS + CLOSE_MS;
const ABANDONED = { code: 'closed', outcome: 'unknown' };

function setUp() {
  const clock = new VirtualClock();
  const calls = new StoreCalls(clock, 'the relay');
  /** Returns an object that records when the promise settles, and its error. */
  function watch(promise: Promise<unknown>) {
    const end: { at?: number; error?: unknown } = {};
    void promise.catch((error: unknown) => (end.error = error)).then(() => (end.at = clock.now()));
    return end;
  }
  return { clock, calls, watch, track: (ms: number) => watch(calls.track(sleep(clock, ms))) };
}

it('a call has no time limit before `close`', async () => {
  const { clock, track } = setUp();
  const call = track(10 * LIMIT_MS);
  await clock.run(10 * LIMIT_MS);
  expect(call).toEqual({ at: 10 * LIMIT_MS });
});

it('`close` resolves for every caller when the last call has failed, and abandons nothing', async () => {
  const { clock, calls, watch } = setUp();
  const error = new Error('the store failed');
  const call = watch(calls.track(sleep(clock, 100).then(() => Promise.reject(error))));
  const closings = [watch(calls.close()), watch(calls.close())];
  await clock.run(2 * LIMIT_MS);
  expect([call, ...closings]).toEqual([{ at: 100, error }, { at: 100 }, { at: 100 }]);
  expect(calls.abandoned.aborted).toBe(false);
});

it('after `close`, an answer extends the limit of the other calls, but a new call does not', async () => {
  const { clock, calls, watch, track } = setUp();
  const [answered, silent, closing] = [track(1000), track(Infinity), watch(calls.close())];
  await clock.run(2000);
  const late = track(Infinity);
  await clock.run(2 * LIMIT_MS);
  const at = 1000 + LIMIT_MS;
  expect([answered, closing]).toEqual([{ at: 1000 }, { at }]);
  expect([silent, late]).toMatchObject(Array(2).fill({ at, error: ABANDONED }));
});

it('a call that begins after an idle `close` is limited too, and the next one is abandoned at once', async () => {
  const { clock, calls, track } = setUp();
  await calls.close();
  const first = track(Infinity);
  await clock.run(LIMIT_MS);
  const next = track(Infinity);
  await clock.run(2 * LIMIT_MS);
  expect([first, next]).toMatchObject(Array(2).fill({ at: LIMIT_MS, error: ABANDONED }));
});
