import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import {
  defineService,
  implement,
  method,
  protobufCodec,
  protobufService,
  rpcServer,
  type,
  type Implementation,
  type Methods,
  type ServiceDefinition,
} from '../../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../../src/entries/rpc/http.ts';
import { Scene } from '../scene.ts';
import { root, shop, stock } from './shop.ts';

const BIG = 2n ** 62n + 1n;

function rootOf(...texts: string[]): protobuf.Root {
  const all = new protobuf.Root();
  for (const text of texts) protobuf.parse(`syntax = "proto3"; ${text}`, all);
  return all;
}

async function overTransport<M extends Methods>(served: Implementation, service: ServiceDefinition<M>) {
  const scene = new Scene();
  await scene.server('server', served);
  const client = (await scene.client(['server'])).service(service);
  return { client, settled: <T>(call: Promise<T>) => scene.settled(call) };
}

function overHttp<M extends Methods>(served: Implementation, service: ServiceDefinition<M>) {
  const handler = httpHandler(rpcServer({ services: [served] }));
  const fetch = (path: unknown, init?: RequestInit) => handler(new Request(`http://api${path as string}`, init));
  return Promise.resolve({ client: httpClient({ fetch }).service(service), settled: <T>(call: Promise<T>) => call });
}

describe('protobufService', () => {
  it("derives each method's name, streaming kind and idempotency from the .proto file", () => {
    const { name, methods } = protobufService(root, 'Stock');
    expect(name).toBe('shop.Stock');
    expect(Object.entries(methods).map(([key, { stream, idempotent }]) => [key, stream, idempotent])).toEqual([
      ['reserve', 'none', false],
      ['watch', 'server', true],
      ['load', 'client', true],
      ['pass', 'both', false],
      ['reset', 'none', false],
      ['echoAll', 'none', false],
    ]);
  });

  it('has only the given methods, with their options', () => {
    const { methods } = protobufService(root, 'shop.Stock', {
      methods: { reserve: method({ idempotent: true, timeoutMs: 7 }) },
    });
    expect(methods).toEqual({ reserve: expect.objectContaining({ idempotent: true, timeoutMs: 7 }) });
  });

  it("keeps a method's original name if its camelCase name is taken", () => {
    const names = ['get_item', 'Put', 'put', 'Then', 'ToString', 'then'];
    const methods = names.map((name) => `rpc ${name}(M) returns (M);`).join(' ');
    const service = protobufService(rootOf(`message M {} service S { ${methods} }`), 'S');
    expect(Object.keys(service.methods)).toEqual(['getItem', 'Put', 'put', 'Then', 'ToString', 'then_']);
  });

  it.each([
    ['a wrong name', 'shop.Stok', {}, /"shop.Stok"; it must be one of shop.Stock, shop.Unserved/],
    ['the name of a message', 'shop.Item', {}, /one of shop.Stock/],
    ['an unknown method', 'Stock', { methods: { Reserve: method() } }, /"Reserve"; it must be one of reserve, watch/],
    ['the wrong kind of stream', 'Stock', { methods: { watch: method() } }, /methods.watch.stream .* 'server'/],
    ['an unsupported `int64` option', 'Stock', { int64: 'string' }, /int64 .* 'number' or 'bigint'/],
  ])('refuses %s', (_, name, options, message) => {
    expect(() => protobufService(root, name, options as never)).toThrow(message);
  });

  it('suggests protobuf.load when an import is unresolved', () => {
    const parsed = rootOf(`import "google/protobuf/timestamp.proto"; message M { google.protobuf.Timestamp at = 1; }
      service S { rpc Get(M) returns (M); }`);
    expect(() => protobufService(parsed, 'S')).toThrow(/google.protobuf.Timestamp.*use protobuf.load/);
  });

  it('normalizes and validates input that arrives as MessagePack', async () => {
    const plain = defineService('shop.Stock', { reserve: method({ input: type<object>(), output: type<object>() }) });
    const seen: unknown[] = [];
    const service = protobufService(root, 'shop.Stock', { methods: plain.methods });
    const served = implement(service, { reserve: (item) => (seen.push(item), {}) });
    const { client, settled } = await overTransport(served, plain);
    await settled(client.reserve({ count: '5' }));
    await expect(settled(client.reserve({ count: 0.5 }))).rejects.toMatchObject({ code: 'invalid-input' });
    expect(seen).toEqual([{ itemName: '', count: 5, tag: new Uint8Array(0) }]);
  });

  it('accepts and returns ProtoJSON in a plain HTTP request', async () => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"item_name":"a"}' };
    const response = await httpHandler(rpcServer({ services: [shop] }))(
      new Request('http://api/shop.Stock/Reserve', init),
    );
    expect(await response.json()).toEqual({ itemName: 'a', count: '1' });
  });
});

describe.each([
  ['rpcClient', overTransport],
  ['httpClient', overHttp],
])('a service from a .proto file, called by %s', (_, connect) => {
  const item = { itemName: 'a', count: BIG, tag: Uint8Array.of(255) };

  it('carries bigints and bytes in all four kinds of call', async () => {
    const { client, settled } = await connect(shop, stock);
    expect(await settled(client.reserve(item))).toEqual({ ...item, count: BIG + 1n });
    expect(await settled(Array.fromAsync(client.watch(item)))).toEqual([item, item]);
    expect(await settled(client.load([item, { count: 2n }]))).toMatchObject({ count: BIG + 2n });
    const defaults = { itemName: '', count: 0n, tag: new Uint8Array(0) };
    expect(await settled(Array.fromAsync(client.pass([item, {}])))).toEqual([item, defaults]);
  });

  it('needs no value for google.protobuf.Empty', async () => {
    const { client, settled } = await connect(shop, stock);
    expect(await settled(client.reset())).toEqual({});
  });

  it('works with very long package and method names', async () => {
    const [scope, name] = ['very_long.'.repeat(20) + 'v1', 'Get'.repeat(30)];
    const long = rootOf(`package ${scope}; message M { int32 n = 1; } service S { rpc ${name}(M) returns (M); }`);
    const service = protobufService(long, `${scope}.S`);
    const key = `g${name.slice(1)}`;
    const { client, settled } = await connect(implement(service, { [key]: (value: unknown) => value }), service);
    expect(await settled(client[key]!({ n: 1 }))).toEqual({ n: 1 });
  });

  it('validates messages against a custom schema after filling in defaults', async () => {
    const input = z.object({ itemName: z.string().min(1), count: z.number() }).partial();
    const service = protobufService(root, 'Stock', { methods: { reserve: method({ input, output: input }) } });
    const { client, settled } = await connect(implement(service, { reserve: (value) => value }), service);
    expect(await settled(client.reserve({ itemName: 'a' }))).toEqual({ itemName: 'a', count: 0 });
    await expect(settled(client.reserve({}))).rejects.toMatchObject({ code: 'invalid-input' });
  });

  it('fails instead of rounding an unsafe int64 in a stream item when the client uses numbers', async () => {
    const methods = { watch: stock.methods.watch };
    const { client, settled } = await connect(shop, protobufService(root, 'Stock', { methods }));
    await expect(settled(Array.fromAsync(client.watch(item)))).rejects.toMatchObject({
      code: 'malformed',
      outcome: 'unknown',
    });
  });
});

describe('protobufCodec', () => {
  const twice = rootOf(
    ...['a', 'b', 'x.b'].map((name) => `package ${name}; message M {} service Stock { rpc Get(M) returns (M); }`),
  );

  it('throws when a service name is ambiguous', () => {
    expect(() => protobufCodec(twice).of('stock', 'get')).toThrow('a.Stock or b.Stock or x.b.Stock');
  });

  it('protobufService throws when a service name is ambiguous', () => {
    expect(() => protobufService(twice, 'Stock')).toThrow('one of a.Stock, b.Stock, x.b.Stock');
  });

  it('prefers an exact service name to a suffix match', () => {
    expect(protobufCodec(twice).of('b.stock', 'get')!.path).toBe('b.Stock/Get');
  });

  it('finds a service although another package has a message with the same name', () => {
    const both = rootOf(
      'package a; message Stock {}',
      'package b; service Stock { rpc Get(a.Stock) returns (a.Stock); }',
    );
    expect(protobufCodec(both).of('stock', 'get')!.path).toBe('b.Stock/Get');
  });

  it('decodes 64-bit integers as bigints when the `int64` option requests it', () => {
    const { input } = protobufCodec(root, { int64: 'bigint' }).of('stock', 'reserve')!;
    expect(input.decode(input.encode({ count: BIG }))).toMatchObject({ count: BIG });
  });

  it.each([undefined, null])('writes %s as google.protobuf.Empty', (nothing) => {
    expect(protobufCodec(root).of('stock', 'reset')!.output.encode(nothing)).toHaveLength(0);
  });
});

const inEuros = z.object({ cents: z.number() }).transform(({ cents }) => ({ euros: cents / 100 }));

it.each([
  ['the message', inEuros],
  ['a nested message', z.object({ parts: z.array(inEuros) })],
])('a server fails a call whose output schema creates a key outside %s', async (_, output) => {
  const file = rootOf(
    'service Till { rpc Sum(Money) returns (Money); } message Money { int32 cents = 1; repeated Money parts = 2; }',
  );
  const till = protobufService(file, 'Till', { methods: { sum: method({ output }) } });
  const errors: unknown[] = [];
  const services = [implement(till, { sum: () => ({ cents: 500, parts: [{ cents: 500 }] }) })];
  const handle = httpHandler(rpcServer({ services, onError: (error) => errors.push(error) }));
  const headers = { 'content-type': 'application/json', 'connect-protocol-version': '1' };
  const response = await handle(new Request('http://a/Till/Sum', { method: 'POST', headers, body: '{}' }));
  expect([response.status, String(errors)]).toEqual([500, expect.stringContaining('euros')]);
});
