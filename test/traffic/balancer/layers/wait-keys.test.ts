import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { OverloadedError } from '../../../../src/base/core/errors.js';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.js';
import { ServerQueue, tagWithWaitKey } from '../../../../src/traffic/balancer/layers/server-queue.js';

function setUp() {
  const clock = new VirtualClock();
  const queue = new ServerQueue(10, 5000, clock);
  /** Queues a request whose servers are full, and returns its pick. */
  const enqueue = (servers?: Parameters<typeof tagWithWaitKey>[1], caller = new AbortController()) => {
    const pick = vi.fn((): object => {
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
  ])('passes over a request that waits for %j to serve one that waits for %j', (first, second) => {
    const { queue, enqueue } = setUp();
    enqueue(first);
    enqueue(second).mockReturnValue({});
    queue.onRelease();
    expect(queue.length).toBe(1);
  });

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

  it('lets enclosing layers see a result before it offers the released server', async () => {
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

  it('serves a request in a poll if no release announces the free server', () => {
    const { clock, queue, enqueue } = setUp();
    enqueue({}).mockReturnValue({});
    clock.advance(1000);
    expect(queue.length).toBe(0);
  });

  it('queues neither a request that gets a server nor one whose pick fails', async () => {
    const { queue } = setUp();
    const fail = (): never => {
      throw new RangeError('bad key');
    };
    const results = Promise.allSettled([queue.acquire(() => ({})), queue.acquire(fail)]);
    expect(queue.length).toBe(0);
    expect((await results).map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  });
});
