import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { EventQueue } from '../../../src/core/collections/event-queue.ts';

/** The reference model: a list that is stably sorted after every insertion. */
class NaiveQueue {
  #waiting: { readonly at: number; readonly event: number }[] = [];

  add(at: number, event: number): void {
    this.#waiting = [...this.#waiting, { at, event }].sort((a, b) => a.at - b.at);
  }

  take(): number | undefined {
    return this.#waiting.shift()?.event;
  }

  retain(isWanted: (event: number) => boolean): void {
    this.#waiting = this.#waiting.filter(({ event }) => isWanted(event));
  }

  get nextAt(): number {
    return this.#waiting[0]?.at ?? Infinity;
  }

  get next(): number | undefined {
    return this.#waiting[0]?.event;
  }

  get size(): number {
    return this.#waiting.length;
  }
}

it('EventQueue returns events in time order, breaking ties by insertion order', async () => {
  const times = fc.array(fc.option(fc.integer({ min: 0, max: 9 }), { nil: null }), { maxLength: 200 });
  await fc.assert(
    fc.property(times, (steps) => {
      const [queue, naive] = [new EventQueue<number>(), new NaiveQueue()];
      steps.forEach((at, event) => {
        if (at === null) expect(queue.take()).toBe(naive.take());
        else if (at === 9) for (const each of [queue, naive]) each.retain((other) => other % 3 > 0);
        else for (const each of [queue, naive]) each.add(at, event);
        expect([queue.nextAt, queue.next, queue.size]).toEqual([naive.nextAt, naive.next, naive.size]);
      });
      while (naive.size > 0) expect(queue.take()).toBe(naive.take());
    }),
  );
});

it('a new EventQueue is empty', () => {
  const queue = new EventQueue<number>();
  expect([queue.take(), queue.size, queue.nextAt]).toEqual([undefined, 0, Infinity]);
});
