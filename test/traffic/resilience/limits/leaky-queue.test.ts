import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ClosedError, OverloadedError, type Clock } from 'quorate/core';
import { LeakyQueue, type LeakyQueueOptions } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { nextTurn } from '../../../support/next-turn.ts';
import { naiveQueue } from './naive-limits.ts';

function setUp(options: Partial<LeakyQueueOptions> = {}): { clock: VirtualClock; queue: LeakyQueue } {
  const clock = new VirtualClock();
  return { clock, queue: new LeakyQueue({ limit: 10, windowMs: 1000, maxWaitMs: 350, clock, ...options }) };
}

const timersOf = (clock: VirtualClock): Pick<Clock, 'after' | 'wall'> => ({
  after: (ms, callback) => clock.after(ms, callback),
  wall: () => clock.wall(),
});

describe('LeakyQueue', () => {
  it('releases calls at the same times as the reference model', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(150), { maxLength: 40 }), async (pauses) => {
        const { clock, queue } = setUp();
        let sum = 0;
        const arrivals = pauses.map((pause) => (sum += pause));
        const passed: (number | null)[] = [];
        for (const [i, arrival] of arrivals.entries())
          clock.after(arrival, () => {
            queue.run(() => (passed[i] = clock.now())).catch(() => (passed[i] = null));
          });
        await clock.run(sum + 1000);
        expect(passed).toEqual(naiveQueue(arrivals, 100, 350));
        expect(queue.status()).toMatchObject({ queued: 0 });
      }),
    );
  });

  it('does not release a burst after the event loop was blocked', async () => {
    const virtual = new VirtualClock();
    let stallMs = 0;
    const clock = { ...timersOf(virtual), now: () => virtual.now() + stallMs };
    const { queue } = setUp({ clock });
    const passed: number[] = [];
    for (let i = 0; i < 4; i++) void queue.run(() => passed.push(clock.now()));
    stallMs = 250;
    await virtual.run(1000);
    expect(passed).toEqual([0, 350, 400, 500]);
  });

  it.each([
    ['all at once', 2000],
    ['one after another', 1],
  ])('sustains 5,000 calls a second arriving %s, despite a 2 ms timer resolution', async (_, callers) => {
    const virtual = new VirtualClock();
    const after: Clock['after'] = (ms, callback) => virtual.after(Math.max(2, ms), callback);
    const { queue } = setUp({
      limit: 5000,
      maxWaitMs: 500,
      clock: { ...timersOf(virtual), now: () => virtual.now(), after },
    });
    let left = 2000;
    const caller = async (): Promise<void> => {
      while (left-- > 0) await queue.run(() => {});
    };
    for (let i = 0; i < callers; i++) void caller();
    for (let ms = 0; ms < 404; ms++) {
      await nextTurn();
      expect(queue.status().passed).toBeLessThanOrEqual(1 + 5 * ms);
      virtual.advance(1);
    }
    expect(queue.status()).toEqual({ queued: 0, passed: 2000, refused: 0 });
  });

  it('keeps a separate queue for each key', async () => {
    const { clock, queue } = setUp();
    const passed: string[] = [];
    for (const key of ['a', 'a', 'b', 'b']) void queue.run(() => passed.push(key + clock.now()), { key });
    await clock.run(1000);
    expect(passed).toEqual(['a0', 'b0', 'a100', 'b100']);
  });

  it('rejects with `retryAfterMs` beyond `maxWaitMs`, and as overloaded beyond `maxQueued`', async () => {
    const { clock, queue } = setUp({ maxQueued: 3 });
    const calls = [1, 2, 3, 4, 5].map(() => queue.run(() => {}));
    await expect(calls[4]).rejects.toMatchObject({ code: 'rate-limited', outcome: 'failed', retryAfterMs: 50 });
    await expect(queue.run(() => {}, { key: 'b' })).resolves.toBeUndefined();
    await expect(queue.run(() => {}, { key: 'b' })).rejects.toThrow(OverloadedError);
    await clock.run(1000);
    await Promise.all(calls.slice(0, 4));
    expect(queue.status()).toEqual({ queued: 0, passed: 5, refused: 2 });
  });

  it('rejects queued calls on close(), which is idempotent', async () => {
    const { queue } = setUp();
    await queue.run(() => {});
    const waiting = queue.run(() => {});
    await Promise.all([queue.close(), queue[Symbol.asyncDispose]()]);
    await expect(waiting).rejects.toThrow(ClosedError);
    await expect(queue.run(() => {})).rejects.toThrow(ClosedError);
  });

  it('frees the queue slots of aborted calls', async () => {
    const { clock, queue } = setUp();
    const controller = new AbortController();
    const { signal } = controller;
    await queue.run(() => {});
    const given = [1, 2, 3].map(() => queue.run(() => {}, { signal }));
    const last = queue.run(() => clock.now(), {}).catch((error: unknown) => error);
    controller.abort(new Error('enough'));
    for (const one of given) await expect(one).rejects.toThrow('enough');
    const next = queue.run(() => clock.now());
    await clock.run(1000);
    expect(await last).toMatchObject({ code: 'rate-limited' }); // the queue was full when this call arrived
    expect(await next).toBe(100);
  });
});

it('LeakyQueue regains its full capacity after calls complete or abort', async () => {
  const clock = new VirtualClock();
  const queue = new LeakyQueue({ limit: 3, windowMs: 100, maxWaitMs: 1000, maxQueued: 3, clock });
  for (let round = 0; round < 3; round++) {
    const leaving = new AbortController();
    const calls = Promise.allSettled(
      [0, 1, 2, 3, 4].map((i) => queue.run(() => i, i === 2 ? { signal: leaving.signal } : {})),
    );
    leaving.abort();
    await clock.run(200);
    expect((await calls).flatMap((call) => (call.status === 'fulfilled' ? call.value : []))).toEqual([0, 1, 3]);
  }
});

it.each([
  [2, 0],
  [20, 1],
])('LeakyQueue forgets the oldest key beyond `maxKeys` (`maxKeys`: %i, queued calls: %i)', async (maxKeys, queued) => {
  const { clock, queue } = setUp({ maxKeys });
  for (const key of 'abca') void queue.run(() => {}, { key });
  expect(queue.status().queued).toBe(queued);
  await clock.run(100);
});

it("LeakyQueue passes the caller's signal to the task, even after queueing", async () => {
  const { clock, queue } = setUp();
  const { signal } = new AbortController();
  const calls = [1, 2, 3].map(() => queue.run((given) => given === signal, { signal }));
  await clock.run(200);
  expect(await Promise.all(calls)).toEqual([true, true, true]);
});
