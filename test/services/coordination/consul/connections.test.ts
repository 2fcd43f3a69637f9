import { describe, expect, it, vi } from 'vitest';
import { connectConsul, type Fetch } from '../../../../src/entries/coordination/consul.ts';
import { QuorateError, TimeoutError } from '../../../../src/entries/core.ts';
import { RequestLimiter, MAX_QUEUED } from '../../../../src/services/coordination/consul/request-limiter.ts';
import { MAX_BLOCKING } from '../../../../src/services/coordination/consul/waits.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

const never = (): Promise<never> => new Promise(() => {});

describe('RequestLimiter', () => {
  it('refuses a request when its queue is full', async () => {
    const lane = new RequestLimiter(1);
    for (let count = 0; count <= MAX_QUEUED; count++) void lane.run(undefined, never);
    await expect(lane.run(undefined, never)).rejects.toMatchObject({ code: 'overloaded' });
  });

  it('fails queued requests when an earlier request times out', async () => {
    const lane = new RequestLimiter(1);
    lane.run(undefined, () => Promise.reject(new TimeoutError('Consul', 1))).catch(() => {});
    await expect(lane.run(undefined, never)).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
  });

  it('skips a queued request that was aborted', async () => {
    const [lane, first, stop] = [new RequestLimiter(1), Promise.withResolvers<void>(), new AbortController()];
    void lane.run(undefined, () => first.promise);
    lane.run(stop.signal, never).catch(() => {});
    const last = lane.run(undefined, async () => 'done');
    first.resolve();
    stop.abort();
    expect(await last).toBe('done');
  });
});

describe('a store on Consul', () => {
  /**
   * Opens a store on a mock where KV reads find every key and transactions find none. Blocking queries and writes hang.
   */
  async function open() {
    const seen = { blocking: 0, polls: 0 };
    const fetch: Fetch = async (url, { body, signal }) => {
      if (url.includes('txn?consistent')) return (seen.polls++, Response.json({ Results: null }));
      if (url.includes('&index=')) seen.blocking++;
      if (url.includes('&index=') || (typeof body === 'string' && body.includes('"set"')))
        return new Promise((_, reject) => signal!.addEventListener('abort', () => reject(signal!.reason)));
      const pairs = [{ Key: 'a', Value: null, ModifyIndex: 5 }];
      return Response.json(url.includes('/kv/') ? pairs : { ID: 'id', Results: [{ KV: pairs[0] }] }, {
        headers: { 'x-consul-index': '5' },
      });
    };
    const time = new VirtualTime();
    return { seen, time, store: await connectConsul({ fetch, clock: time.clock }) };
  }

  it('falls back to polling when `MAX_BLOCKING` blocking queries are in flight', async () => {
    const { seen, time, store } = await open();
    for (let count = 0; count < MAX_BLOCKING; count++) store.untilGone(`${count}`).catch(() => {});
    await expect.poll(() => seen.blocking).toBe(MAX_BLOCKING);
    await time.settled(store.untilGone('further'));
    expect(seen).toEqual({ blocking: MAX_BLOCKING, polls: 1 });
    await store.close();
  });

  it('counts aborted blocking queries toward `MAX_BLOCKING`', async () => {
    const { seen, time, store } = await open();
    const stop = new AbortController();
    const waits = Array.from({ length: MAX_BLOCKING }, () => store.untilGone('a', { signal: stop.signal }));
    await expect.poll(() => seen.blocking).toBe(MAX_BLOCKING);
    stop.abort();
    await Promise.allSettled(waits);
    await time.settled(store.untilGone('further'));
    expect(seen.blocking).toBe(MAX_BLOCKING);
    await store.close();
  });

  it('emits a watch event when a value changes but its revision does not, as after data loss', async () => {
    let listings = 0;
    const fetch: Fetch = async (url) => {
      if (url.endsWith('&recurse')) listings++;
      const pairs = [{ Key: 'a', Value: btoa(listings > 1 ? 'new' : 'old'), ModifyIndex: 5 }];
      if (listings > 2) throw new QuorateError('closed', 'the change was missed');
      return Response.json(pairs, { headers: { 'x-consul-index': '5' } });
    };
    await using store = await connectConsul({ fetch });
    const events = store.watch('a')[Symbol.asyncIterator]();
    await events.next();
    expect((await events.next()).value).toMatchObject({ type: 'put', entry: { text: 'new' } });
  });

  it('completes a delete while puts are queued', async () => {
    const { store } = await open();
    for (let count = 0; count < 40; count++) store.put('a', '').catch(() => {});
    expect(await store.delete('a')).toBe(true);
    await store.close();
  });
});

it('aborting a queued request does not free a `RequestLimiter` slot', async () => {
  const lane = new RequestLimiter(1);
  const stop = new AbortController();
  const request = vi.fn(never);
  const [, second] = [undefined, stop.signal, undefined].map((signal) => lane.run(signal, request));
  stop.abort();
  await expect(second).rejects.toBe(stop.signal.reason);
  expect(request).toHaveBeenCalledOnce();
});
