import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import type { QuorateError } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { WaitingQueue } from '../../../src/core/calls/waiting-queue.ts';

/** Fills a queue with calls 5 ms apart, and collects their results or error codes. */
function setUp(priorities: number[], signal?: AbortSignal) {
  const clock = new VirtualClock(1234);
  const queue = new WaitingQueue<number, number>('the queue', priorities.length, 70, clock);
  const results = priorities.map((priority, at) => {
    clock.advance(5);
    return queue.wait(at, { priority, signal }).catch((error: QuorateError) => error.code);
  });
  return { clock, queue, results: Promise.all(results) };
}

describe('a waiting queue', () => {
  it('reports the wait of its oldest call as `delayMs`, regardless of priority', () => {
    expect(setUp([3, 7, 0, 3]).queue.delayMs).toBe(15);
  });

  it('sheds the newest lowest-priority call, but not for a call of equal priority', async () => {
    const { queue, results } = setUp([7, 7, 3]);
    expect([queue.shed(7), queue.shed(0)]).toEqual([false, true]);
    queue.close();
    expect(await results).toEqual(['closed', 'overloaded', 'closed']);
  });

  it.each([
    [null, [0, 'closed', 2, 3]],
    [undefined, [0, 'closed', 'closed', 'closed']],
  ])(
    'when the `serve` callback returns %s for the second queued call, the results are %j',
    async (verdict, expected) => {
      const { queue, results } = setUp([0, 0, 0, 1]);
      queue.serve((at) => (at === 1 ? verdict : at));
      queue.close();
      expect(await results).toEqual(expected);
    },
  );

  it('removes abort listeners whether calls time out, are served or are shed', async () => {
    const { signal } = new AbortController();
    const { clock, queue, results } = setUp([0, 0, 1], signal);
    clock.advance(62);
    queue.shed(0);
    queue.serve((at) => at);
    expect(await results).toEqual(['timeout', 1, 'overloaded']);
    expect([queue.length, getEventListeners(signal, 'abort')]).toEqual([0, []]);
  });
});
