import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nextRandom, seedRandom } from '../../../../src/entries/core.ts';
import { DeadlineQueue } from '../../../../src/traffic/detector/heartbeats/deadline-queue.ts';
import { budget } from '../../../support/budget.ts';

/** The reference model: a list that is sorted on every read. */
class NaiveQueue {
  readonly #tickMs: number;
  #entries: { readonly index: number; readonly deadline: number; readonly tick: number }[] = [];

  constructor(tickMs: number) {
    this.#tickMs = tickMs;
  }

  get nextAt(): number {
    return Math.min(Infinity, ...this.#entries.map(({ tick }) => tick * this.#tickMs));
  }

  deadline(index: number): number {
    return this.#entries.find((entry) => entry.index === index)?.deadline ?? Infinity;
  }

  set(index: number, deadline: number): void {
    this.#entries = this.#entries.filter((entry) => entry.index !== index);
    if (deadline === Infinity) return;
    let tick = Math.floor(deadline / this.#tickMs) - 1;
    while (tick * this.#tickMs < deadline) tick++;
    this.#entries.push({ index, deadline, tick });
  }

  take(now: number): number[] {
    const due = this.#entries.filter(({ tick }) => tick * this.#tickMs <= now);
    this.#entries = this.#entries.filter((entry) => !due.includes(entry));
    return due.sort((a, b) => a.tick - b.tick).map(({ index }) => index);
  }
}

const tick = fc.integer({ min: 1, max: 100 });
/** Deadlines within a tick, within one rotation of the timing wheel, several rotations ahead, and in the past. */
const ahead = fc.oneof(
  fc.double({ min: 0, max: 50, noNaN: true }),
  fc.integer({ min: -100, max: 5000 }),
  fc.integer({ min: 0, max: 1_000_000 }),
);
const action = fc.oneof(
  fc.record({ set: fc.nat(30), ahead }),
  fc.record({ set: fc.nat(30), ahead }),
  fc.record({ remove: fc.nat(30) }),
  fc.record({ wait: fc.oneof(fc.double({ min: 0, max: 100, noNaN: true }), fc.integer({ min: 0, max: 200_000 })) }),
  fc.constant({ waitForNext: true }),
);

describe('DeadlineQueue', () => {
  it('matches a sorted list under random operations', async () => {
    const run = (tickMs: number, start: number, actions: readonly object[]): void => {
      const [queue, naive] = [new DeadlineQueue(tickMs), new NaiveQueue(tickMs)];
      let now = start;
      for (const one of actions as Partial<Record<'set' | 'ahead' | 'remove' | 'wait' | 'waitForNext', number>>[]) {
        if (one.set !== undefined) for (const each of [queue, naive]) each.set(one.set, now + one.ahead!);
        if (one.remove !== undefined) for (const each of [queue, naive]) each.set(one.remove, Infinity);
        if (one.wait !== undefined) now += one.wait;
        if (one.waitForNext !== undefined && naive.nextAt < Infinity) now = Math.max(now, naive.nextAt);
        if (one.set !== undefined) expect(queue.deadline(one.set)).toBe(naive.deadline(one.set));
        else expect(queue.take(now)).toEqual(naive.take(now));
        expect(queue.nextAt + 0).toBe(naive.nextAt + 0); // adding 0 normalizes -0
      }
    };
    const start = fc.oneof(fc.constant(0), fc.integer({ min: -1000, max: 1e12 }));
    await fc.assert(fc.property(tick, start, fc.array(action, { maxLength: 100 }), run), {
      numRuns: budget(200, 1000),
    });
  });

  it('returns Infinity for a deadline that was never set', () => {
    const queue = new DeadlineQueue(10);
    expect([queue.nextAt, queue.deadline(7), queue.take(1e9)]).toEqual([Infinity, Infinity, []]);
    queue.set(7, Infinity);
    expect(queue.nextAt).toBe(Infinity);
  });

  it('does constant work per deadline with thousands of entries', () => {
    const random = seedRandom(2);
    const queue = new DeadlineQueue(16);
    const count = budget(10_000, 100_000);
    for (let index = 0; index < count; index++) queue.set(index, 5000 * nextRandom(random));
    expect(queue.reads).toBe(0);
    // For one minute, each due entry is rescheduled about five seconds later.
    let [taken, wakes] = [0, 0];
    for (let now = queue.nextAt; now < 60_000; now = queue.nextAt) {
      wakes++;
      for (const index of queue.take(now)) {
        queue.set(index, now + 4000 + 1000 * nextRandom(random));
        taken++;
      }
    }
    expect(taken).toBeGreaterThan(12 * count);
    expect(wakes).toBeLessThanOrEqual(60_000 / 16);
    expect(queue.reads).toBeLessThan(1.1 * taken);
  });

  it('finds the next deadline cheaply when few of 100,000 indexes are set', () => {
    const queue = new DeadlineQueue(16);
    queue.set(99_999, 16_000);
    for (let now = 0; now < 15_000; now += 1000) {
      queue.set(5, now + 500);
      expect(queue.take(now + 500)).toEqual([]);
      expect(queue.take(now + 512)).toEqual([5]);
      expect(queue.nextAt).toBe(16_000);
    }
    expect(queue.reads).toBeLessThan(15 * 70);
  });

  it('rejects a `tickMs` of 0', () => {
    expect(() => new DeadlineQueue(0)).toThrow('tickMs is 0');
  });
});

it('deadlines in the same wheel slot but different rotations expire separately', () => {
  const queue = new DeadlineQueue(1);
  [1029, 5, 2053].forEach((deadline, index) => queue.set(index, deadline));
  expect([5, 1028, 1029, 2053].map((now) => queue.take(now))).toEqual([[1], [], [0], [2]]);
});
