import { expect, it } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.js';
import { defineService, idempotencyKeys, implement, method, rpcServer, type } from '../../../src/entries/rpc.js';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.js';
import { Scene } from './scene.js';

const shop = defineService('shop', { ask: method({ input: type<null>(), output: type<unknown>() }) });

it('an idempotency key has nothing to do with the same key from another node', async () => {
  let calls = 0;
  const handle = idempotencyKeys()(() => ++calls);
  const call = (from: string): unknown => handle(null, { from, metadata: { 'idempotency-key': 'k' } } as never);
  expect([await call('a'), await call('b'), await call('a')]).toEqual([1, 2, 1]);
});

it('a call does not get metadata that only the call before had', async () => {
  const scene = new Scene();
  await scene.server('s', implement(shop, { ask: (_, { metadata }) => metadata }));
  const client = (await scene.client(['s'])).service(shop);
  await scene.settled(client.ask(null, { metadata: { tenant: 't', authorization: 'ann' } }));
  expect(await scene.settled(client.ask(null, { metadata: { tenant: 't' } }))).toEqual({ tenant: 't' });
});

it('metadata of a call goes before global metadata of the call to which it belongs', async () => {
  const scene = new Scene();
  await scene.server('s', implement(shop, { ask: (_, { metadata }) => metadata }));
  const client = (await scene.client(['s'])).service(shop);
  const options = { metadata: { 'global-user': 'own' }, within: { metadata: { 'global-user': 'outer' } } };
  expect(await scene.settled(client.ask(null, options))).toEqual({ 'global-user': 'own' });
});

it('a path with more behind the method is no call', async () => {
  const handle = httpHandler(rpcServer({ services: [implement(shop, { ask: () => 1 })] }));
  const response = await handle(new Request('http://localhost/shop/ask/more', { method: 'POST' }));
  expect(await response.json()).toMatchObject({ code: 'unknown-method' });
});

it('a server that leaves again is left alone for the whole time from then on', async () => {
  const scene = new Scene();
  for (const id of ['a', 'b']) await scene.server(id, implement(shop, { ask: () => id }));
  const client = await scene.client(['a', 'b'], { balancer: new RoundRobin([]) });
  for (let i = 0; i < 2; i++) {
    client.serverLeaves('a');
    await scene.clock.run(10_000);
  }
  const { ask } = client.service(shop);
  expect(await scene.settled(Promise.all([ask(null), ask(null)]))).toEqual(['b', 'b']);
});

it('a gateway that has run out of time makes a server unavailable', async () => {
  const fetch = async (): Promise<Response> => new Response('too slow', { status: 504 });
  await expect(httpClient({ fetch }).service(shop).ask(null)).rejects.toMatchObject({
    code: 'unavailable',
    outcome: 'unknown',
  });
});

it('a stream over HTTP may have empty lines that end with a carriage return', async () => {
  const feed = defineService('feed', { read: method({ output: type<number>(), stream: 'server' }) });
  const headers = { 'content-type': 'application/x-ndjson' };
  const fetch = async (): Promise<Response> => new Response('\r\n{"result":1}\r\n{"end":1}\r\n', { headers });
  const items = httpClient({ fetch }).service(feed).read();
  expect([await items.next(), await items.next()]).toMatchObject([{ value: 1 }, { done: true }]);
});
