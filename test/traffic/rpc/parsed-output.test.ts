import protobuf from 'protobufjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { memoryStore } from '../../../src/entries/coordination.ts';
import {
  defineService,
  idempotencyKeys,
  implement,
  method,
  protobufCodec,
  rpcServer,
  type,
  type CallCodec,
  type Method,
  type RpcServer,
  type RpcServerOptions,
} from '../../../src/entries/rpc.ts';
import { grpcClient, openGrpcServer } from '../../../src/entries/rpc/grpc.ts';
import { httpClient, httpHandler, openApiOf } from '../../../src/entries/rpc/http.ts';
import { messagePack } from '../../../src/traffic/rpc/codecs.ts';
import { TRANSPORTS } from './promises/transports.ts';

/** With its own codec, a client cannot read wrappers, so it parses each output again. */
const codec = { type: 'application/msgpack', of: () => ({ input: messagePack, output: messagePack }) };
/** The same over JSON, to which `httpClient` falls back. */
const unknownCodec = { ...codec, type: 'application/x-unknown' };
const Card = z.object({
  number: z.string().transform((all) => `*${all.slice(-2)}`),
  amount: z.number().transform((cents) => cents / 100),
});
const [row, card] = [
  { number: '1234', amount: 250, secret: 'x' },
  { number: '*34', amount: 2.5 },
];
const typed = { at: [new Date(5)], image: Buffer.from('a'), bytes: Uint8Array.of(1) };
const values = [undefined, null, new Date(1), typed, { 'quorate-exact': [{ output: 1 }, 'parsed'] }];
const methods = {
  card: method({ output: Card }),
  cards: method({ output: Card, stream: 'server' }),
  date: method({ output: z.coerce.date() }),
  value: method({ input: type<number>(), output: z.unknown() }),
  invalid: method({ output: z.number().positive() }),
  url: method({ output: z.string().transform((text) => new URL(text)) }),
};

function serve(options: Partial<RpcServerOptions> = {}): RpcServer {
  const shop = implement(defineService('s', methods), {
    card: () => row,
    cards: () => [row, row],
    date: () => 5,
    value: (index) => values[index],
    invalid: () => -1,
    url: () => 'a:b',
  });
  return rpcServer({ services: [shop], log() {}, ...options });
}

async function connect(way: string, server: RpcServer, own: { codec?: CallCodec } = {}) {
  const service = { ...defineService('s', methods), ...own };
  if (way !== 'gRPC') return (await TRANSPORTS[way]!.connect([server], {})).client.service(service);
  const grpc = await openGrpcServer(server, { listen: { host: '127.0.0.1', port: 0 } });
  const client = grpcClient({ servers: [grpc.address] });
  onTestFinished(async () => void (await client.close().then(() => grpc.close())));
  return client.service(service);
}

async function post(server: RpcServer, name: string, headers: Record<string, string> = {}): Promise<unknown> {
  return (await httpHandler(server)(new Request(`http://localhost/s/${name}`, { method: 'POST', headers }))).json();
}

describe.each(['TCP', 'fetch', 'gRPC'])('outputs over %s', (way) => {
  it("applies the output schema's transform exactly once", async () => {
    const client = await connect(way, serve());
    const cards = [await client.card()];
    for await (const item of client.cards()) cards.push(item);
    expect(cards).toEqual([card, card, card]);
  });

  it('keeps the types of outputs', async () => {
    const client = await connect(way, serve());
    expect(await Promise.all(values.map((_, index) => client.value(index)))).toStrictEqual(values);
  });

  it('refuses an invalid output, and a class instance', async () => {
    const client = await connect(way, serve());
    for (const call of [client.invalid, client.url])
      await expect(call()).rejects.toMatchObject({ code: 'internal', outcome: 'unknown' });
  });

  it('a client that also parses outputs gets either the correct value or `invalid-output`', async () => {
    const client = await connect(way, serve(), { codec });
    expect(await client.date()).toEqual(new Date(5));
    await expect(client.card()).rejects.toMatchObject({ code: 'invalid-output', outcome: 'unknown' });
    await expect(client.cards().next()).rejects.toMatchObject({ code: 'invalid-output' });
  });
});

it('a plain HTTP request gets the parsed output without a wrapper object', async () => {
  const headers = { accept: 'application/json', 'timeout-ms': '5000', 'quorate-parsed': 'plain' };
  expect([await post(serve(), 'card'), await post(serve(), 'card', headers)]).toEqual([card, card]);
});

describe('a stored idempotency key', () => {
  const keyed = { metadata: { 'idempotency-key': 'k' } };
  function openStore() {
    const store = memoryStore();
    onTestFinished(() => store.close());
    return store;
  }

  it('is replayed without a second transform', async () => {
    const middleware = [idempotencyKeys({ store: openStore(), owner: () => 'ann' })];
    await post(serve({ middleware }), 'card', keyed.metadata);
    expect(await (await connect('fetch', serve({ middleware }))).card(undefined, keyed)).toEqual(card);
  });

  /** Calls a new server that shares the store. */
  function callKeyed(store: ReturnType<typeof openStore>, get: Method, output: unknown) {
    const services = [implement(defineService('s', { get }), { get: () => output as never })];
    const middleware = [idempotencyKeys({ store, owner: () => 'ann' })];
    return post(rpcServer({ services, middleware }), 'get', keyed.metadata);
  }

  it('is replayed without the fields outside the schema, even if it was stored without that schema', async () => {
    const store = openStore();
    await callKeyed(store, method({ output: type() }), { name: 'Ann', hash: 'secret' });
    expect(await callKeyed(store, method({ output: z.object({ name: z.string() }) }), null)).toEqual({ name: 'Ann' });
  });

  it('is replayed for a method without an output, even if its handler returns a value that cannot be stored', async () => {
    const [store, result] = [openStore(), { ids: new Set([1]) }];
    expect([await callKeyed(store, method(), result), await callKeyed(store, method(), result)]).toEqual([null, null]);
  });

  it('keeps the types of its output', async () => {
    const middleware = [idempotencyKeys({ store: openStore(), owner: () => 'ann' })];
    const client = await connect('fetch', serve({ middleware }));
    expect([await client.value(3, keyed), await client.value(3, keyed)]).toStrictEqual([typed, typed]);
  });
});

describe('an output that changes when it is parsed again', () => {
  function open(output: z.ZodType<unknown, string>, value: string) {
    const get = method({ output });
    const services = [implement(defineService('s', { get }), { get: () => value })];
    const server = rpcServer({ services });
    const fetch = (path: unknown, init?: RequestInit) =>
      httpHandler(server)(new Request(`http://localhost${String(path)}`, init));
    return { server, client: httpClient({ fetch }).service({ ...defineService('s', { get }), codec: unknownCodec }) };
  }
  const Decoded = z.string().transform(decodeURIComponent);

  it('is refused by a client that parses and has no timeout', async () => {
    const call = open(Decoded, '%2541').client.get(undefined, { timeoutMs: Infinity });
    await expect(call).rejects.toMatchObject({ code: 'not-rpc', outcome: 'unknown' });
  });

  it.each(['%41', '%'])(
    'is returned correctly to a plain HTTP request that accepts only JSON (value: %j)',
    async (text) => {
      const { server } = open(Decoded, encodeURIComponent(text));
      expect(await post(server, 'get', { accept: 'application/json' })).toBe(text);
    },
  );

  it('is refused if its `toJSON` gives a valid input of the schema', async () => {
    const Link = z.string().transform((path) => new URL(`https://cdn.example/${path}`));
    await expect(open(Link, 'a').client.get()).rejects.toMatchObject({ code: 'invalid-output' });
  });
});

it('a gRPC client with its own user agent does not transform an output twice', async () => {
  const client = await connect('gRPC', serve(), { codec });
  const call = client.card(undefined, { metadata: { 'user-agent': 'shop/1' } });
  await expect(call).rejects.toMatchObject({ code: 'invalid-output' });
});

it('a server does not send the result of a method without an output', async () => {
  const service = implement(defineService('s', { save: method() }), { save: () => row as never });
  expect(await post(rpcServer({ services: [service] }), 'save')).toBeNull();
});

it('OpenAPI describes the result of an output schema that the server applies', () => {
  const service = defineService('s', { get: method({ output: z.stringbool() }) });
  const parsed = defineService('s', { get: method({ output: z.boolean() }) });
  const info = { title: 'Shop', version: '1' };
  expect(openApiOf([service], info)).toEqual(openApiOf([parsed], info));
});

it('a gateway that forwards the `quorate-parsed` header gets a `type<T>()` output without a wrapper object', async () => {
  const service = implement(defineService('s', { get: method({ output: type<object>() }) }), {
    get: () => card,
  });
  const forwarded = { 'quorate-exact': 's/get', 'quorate-parsed': 's/get' };
  expect(await post(rpcServer({ services: [service] }), 'get', forwarded)).toEqual(card);
});

it.each(['TCP', 'fetch'])('outputs of `type<T>()` keep their types over %s', async (way) => {
  const outputs = [...values, typed.image, typed.bytes];
  const service = defineService('s', { get: method({ input: type<number>(), output: type<unknown>() }) });
  const server = rpcServer({ services: [implement(service, { get: (index) => outputs[index] })] });
  const client = (await TRANSPORTS[way]!.connect([server], {})).client.service(service);
  expect(await Promise.all(outputs.map((_, index) => client.get(index)))).toStrictEqual(outputs);
});

it('a Protobuf client does not transform the default of a field that the server removed', async () => {
  const { root } = protobuf.parse(`syntax = "proto3";
    message User { string hash = 1; bool hasPassword = 2; }
    service S { rpc Get(User) returns (User); }`);
  const output = z.object({ hash: z.string() }).transform(({ hash }) => ({ hasPassword: hash !== '' }));
  const [service, codecs] = [defineService('s', { get: method({ output }) }), [protobufCodec(root)]];
  const handle = httpHandler(rpcServer({ services: [implement(service, { get: () => ({ hash: 'x' }) })], codecs }));
  const fetch = (path: unknown, init?: RequestInit) => handle(new Request(`http://localhost${String(path)}`, init));
  await expect(httpClient({ fetch, codecs }).service(service).get()).rejects.toMatchObject({ code: 'invalid-output' });
});

it('a client that also parses outputs gets a date as a string if the schema does not convert the value', async () => {
  const client = await connect('fetch', serve(), { codec });
  expect(await client.value(2)).toBe(new Date(1).toJSON());
});
