import { expect, it, vi } from 'vitest';
import { connectConsul, type Fetch } from '../../../../src/entries/coordination/consul.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

/** Opens a store on an empty mock. The next session requests fail with `refusals`, in order. */
async function open(...refusals: (readonly [status: number, text: string])[]) {
  const time = new VirtualTime();
  const requests: { readonly url: URL; readonly body: unknown }[] = [];
  const fetch: Fetch = async (url, { body }) => {
    requests.push({ url: new URL(url), body: typeof body === 'string' ? JSON.parse(body) : undefined });
    if (url.includes('/kv/')) return new Response('', { status: 404, headers: { 'x-consul-index': '5' } });
    const [status, text] = (url.includes('/session/') && refusals.shift()) || [];
    if (status !== undefined) return new Response(text, { status });
    if (url.includes('/renew/')) return Response.json([{ ID: 's' }]);
    return Response.json({ ID: 's', Results: [{ Node: {} }], Node: { Meta: { 'quorate-cluster': 'c1' } } });
  };
  const onError = vi.fn();
  const store = await connectConsul({ endpoints: 'a.invalid', fetch, clock: time.clock, onError });
  const sentTo = (path: string) => requests.filter(({ url }) => url.pathname.startsWith(`/v1/${path}`));
  requests.length = 0;
  return { time, store, sentTo, refusals, onError };
}

it('every read requests consistent mode', async () => {
  const { store, sentTo } = await open();
  await Promise.all([store.get('a'), store.list('a'), store.list('a', { limit: 1 })]);
  expect(sentTo('kv/a').map(({ url }) => url.searchParams.has('consistent'))).toEqual([true, true, true]);
});

it('a session is created with `delete` behavior, a TTL and no health checks', async () => {
  const { store, sentTo } = await open();
  await store.openSession({ ttlMs: 12_345.2 });
  const body = { Node: 'quorate-sessions', TTL: '12346ms', LockDelay: '0s', Behavior: 'delete', Checks: [] };
  expect(sentTo('session/create')).toMatchObject([{ body }]);
  expect([store.cluster, store.caps.keepsTtl]).toEqual(['c1', true]);
});

it('the `quorate-sessions` node is registered if missing, and never overwritten', async () => {
  const { store, sentTo } = await open([500, 'Missing node registration']);
  await store.openSession();
  expect(sentTo('txn')).toMatchObject([{ body: [{ Node: { Verb: 'cas', Node: { ModifyIndex: 0 } } }] }]);
  expect(sentTo('session/create')).toMatchObject(Array(2).fill({ body: { Node: 'quorate-sessions' } }));
});

it("a session's TTL is raised to the server's minimum", async () => {
  const { store, sentTo } = await open([500, "Invalid Session TTL '15000000000', must be between [1m2.5s=24h0m0s]"]);
  await store.openSession();
  expect(sentTo('session/create').at(-1)).toMatchObject({ body: { TTL: '62500ms' } });
});

it("`keepsTtl` is false when permissions force sessions onto the agent's node", async () => {
  const { store, onError } = await open([403, 'Permission denied']);
  await store.openSession();
  expect(store.caps.keepsTtl).toBe(false);
  expect(onError.mock.calls).toMatchObject([[{ code: 'unauthorized' }]]);
});

it('a session is lost at the first renewal that returns 404', async () => {
  const { time, store, sentTo, refusals } = await open();
  const { signal } = await store.openSession({ ttlMs: 10_000 });
  await time.until(() => sentTo('session/renew/s').length === 2);
  refusals.push([404, "Session id 's' not found"]);
  await time.until(() => signal.aborted || time.clock.now() > 14_000);
  expect(sentTo('session/renew/s')).toHaveLength(3);
});

it('no node is registered when a session is refused for another reason', async () => {
  const { store, sentTo } = await open([500, "Invalid Session TTL '15000000000', must be between [1m0s=24h0m0s]"]);
  await store.openSession();
  expect(sentTo('txn')).toEqual([]);
});
