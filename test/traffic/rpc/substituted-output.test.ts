import { expect, it } from 'vitest';
import { z } from 'zod';
import { memoryStore } from 'quorate/coordination';
import { defineService, idempotencyKeys, implement, method, rpcServer, type CommonMiddleware } from 'quorate/rpc';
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

it('a class instance from middleware loses the fields that the schema lacks', async () => {
  const row = new (class {
    price = 5;
    tags = [];
    hash = 'secret';
  })();
  expect(await clientWith(() => () => row).get()).toEqual({ price: 5, tags: [] });
});

/** Calls a method with this schema and middleware twice, with one idempotency key. */
async function callTwice(schema: z.ZodType, returned: unknown, middleware: CommonMiddleware) {
  const pay = defineService('pay', { charge: method({ output: schema }) });
  const services = [implement(pay, { charge: () => returned })];
  const handle = httpHandler(rpcServer({ services, middleware: [middleware] }));
  const client = httpClient({ fetch: (path, init) => handle(new Request(`http://a${path as string}`, init)) });
  const charge = () => client.service(pay).charge(undefined, { metadata: { 'idempotency-key': 'k' } });
  return [await charge(), await charge()];
}

function cache(): CommonMiddleware {
  let cached: unknown;
  return (next) => async (input, call) => (cached ??= await next(input, call));
}

it.each([
  ['a cache', cache()],
  ['idempotencyKeys', idempotencyKeys({ store: memoryStore(), owner: () => 'ann' }) as CommonMiddleware],
])('an output from %s keeps a key that only the first transform creates', async (_, middleware) => {
  const schema = z.object({ id: z.number(), url: z.string().optional() });
  const renamed = schema.transform(({ id, url }) => ({ id, ...(url && { link: url }) }));
  const expected = { id: 1, link: 'x' };
  expect(await callTwice(renamed, { id: 1, url: 'x' }, middleware)).toEqual([expected, expected]);
});

it('the items of a fallback keep their optional fields when the schema reorders them', async () => {
  const schema = z.array(z.object({ id: z.number(), note: z.string().optional() })).transform((a) => a.toReversed());
  const items = [{ id: 1, note: 'x' }, { id: 2 }];
  expect((await callTwice(schema, [], () => () => items))[0]).toEqual(items);
});
