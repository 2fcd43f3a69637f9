import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ServerQueue } from '../../../src/balancer/layers/server-queue.ts';
import { serverFullError, tagWithWaitKey } from '../../../src/balancer/layers/wait-keys.ts';
import { OverloadedError } from '../../../src/core/errors.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

function setUp() {
  const clock = new VirtualClock();
  const queue = new ServerQueue(10, 5000, clock);
  /** Queues a request whose servers are full, and returns its pick. */
  const enqueue = (
    servers?: Parameters<typeof tagWithWaitKey>[1] & { only?: string },
    caller = new AbortController(),
  ) => {
    const pick = vi.fn((): object => {
      if (servers?.only !== undefined) throw serverFullError('session', servers.only);
      const error = new OverloadedError('every server', 1);
      throw servers ? tagWithWaitKey(error, servers) : error;
    });
    queue.acquire(pick, { signal: caller.signal }).catch(() => {});
    onTestFinished(() => caller.abort());
    return pick;
  };
  return { clock, queue, enqueue };
}

describe('ServerQueue', () => {
  it.each([
    [{ only: 'a' }, { only: 'b' }],
    [{ only: 'a' }, { except: ['a'] }],
    [{ except: ['a'] }, {}],
    [{ except: ['a', 'b'] }, { except: ['ab'] }],
    [undefined, undefined],
  ])(
    'skips a blocked request with the wait key %j, and serves a later request with the wait key %j',
    (first, second) => {
      const { queue, enqueue } = setUp();
      enqueue(first);
      enqueue(second).mockReturnValue({});
      queue.onRelease();
      expect(queue.length).toBe(1);
    },
  );

  it('picks once for requests that avoid the same servers, and serves those behind them', () => {
    const { queue, enqueue } = setUp();
    const picks = ['ab', 'ba', 'c'].map((except) => enqueue({ except }).mockClear());
    queue.onRelease();
    expect(picks.map(({ mock }) => mock.calls.length)).toEqual([1, 0, 1]);
  });

  it('skips the rest of the queue when no server is free for a request that accepts any server', () => {
    const { queue, enqueue } = setUp();
    enqueue({});
    const later = enqueue({});
    queue.onRelease();
    expect(later).not.toHaveBeenCalled();
  });

  it('does not let a new request take a server that is about to be offered to the queue', async () => {
    const { queue, enqueue } = setUp();
    enqueue({ only: 'a' });
    queue.serveSoon();
    const later = enqueue({});
    expect(later).not.toHaveBeenCalled();
    await Promise.resolve();
    expect(later).toHaveBeenCalledOnce();
  });

  it("offers a released server only in a microtask, so that enclosing layers see the request's result first", async () => {
    const { queue, enqueue } = setUp();
    queue.outer = queue;
    enqueue({}).mockReturnValue({});
    queue.onRelease();
    expect(queue.length).toBe(1);
    await Promise.resolve();
    expect(queue.length).toBe(0);
  });

  it('picks at once for a new request after the last queued one was aborted', () => {
    const { queue, enqueue } = setUp();
    const caller = new AbortController();
    enqueue({}, caller);
    queue.serveSoon();
    caller.abort();
    expect(enqueue({})).toHaveBeenCalledOnce();
  });

  it('serves a queued request by polling if a server becomes free without a release', () => {
    const { clock, queue, enqueue } = setUp();
    enqueue({}).mockReturnValue({});
    clock.advance(1000);
    expect(queue.length).toBe(0);
  });

  it('does not queue a request if its pick succeeds or throws an unexpected error', async () => {
    const { queue } = setUp();
    const fail = (): never => {
      throw new RangeError('bad key');
    };
    const results = Promise.allSettled([queue.acquire(() => ({})), queue.acquire(fail)]);
    expect(queue.length).toBe(0);
    expect((await results).map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  });
});
