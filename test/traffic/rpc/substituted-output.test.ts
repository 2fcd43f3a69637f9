import { expect, it } from 'vitest';
import { z } from 'zod';
import { defineService, implement, method, rpcServer, type CommonMiddleware } from 'quorate/rpc';
import { httpClient, httpHandler } from 'quorate/rpc/http';

const output = z.object({ price: z.number().transform((cents) => cents / 100), tags: z.array(z.object({})) });
const shop = defineService('shop', { get: method({ output }) });

function clientWith(middleware: CommonMiddleware) {
  const services = [implement(shop, { get: () => ({ price: 500, tags: [] }) })];
  const handle = httpHandler(rpcServer({ services, middleware: [middleware] }));
  return httpClient({ fetch: (path, init) => handle(new Request(`http://a${path as string}`, init)) }).service(shop);
}

it('an output of middleware loses the fields that the schema lacks', async () => {
  const { get } = clientWith(() => () => ({ price: 5, hash: 'secret', tags: [{ hash: 'secret' }] }));
  expect(await get()).toEqual({ price: 5, tags: [{}] });
});

it('an output that middleware has cached is not transformed again', async () => {
  let cached: unknown;
  const { get } = clientWith((next) => async (input, call) => structuredClone((cached ??= await next(input, call))));
  expect([(await get()).price, (await get()).price]).toEqual([5, 5]);
});
