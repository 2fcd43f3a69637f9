import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import type { Codec } from '../../../src/entries/core.ts';
import { openRequests, RequestError } from '../../../src/entries/host.ts';
import {
  defineService,
  implement,
  jsonCodec,
  method,
  protobufCodec,
  rpcServer,
  type,
  type CallCodec,
  type RpcClientOptions,
  type RpcServerOptions,
} from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Negotiation } from '../../../src/traffic/rpc/negotiation.ts';
import { Scene } from './scene.ts';
import { codecs, root } from './codecs-fixtures.ts';

interface Item {
  readonly name: string;
  readonly count?: number;
  readonly color?: string;
  readonly data?: Uint8Array;
  readonly parts?: readonly Item[];
  readonly box?: Item;
}

const stock = defineService('stock', {
  reserve: method({ input: type<Item>(), output: type<{ left: number }>() }),
  echo: method({ input: type<Item>(), output: type<Item>() }),
  pass: method({ input: type<Item>(), output: type<Item>(), stream: 'both' }),
  plain: method({ input: type<string>(), output: type<string>() }),
  stop: method(),
});

const handlers = {
  reserve: ({ count }: Item) => ({ left: 5 - (count ?? 0) }),
  echo: (item: Item) => item,
  pass: (items: AsyncIterable<Item>) => items,
  plain: (text: string) => text,
  stop: () => {},
};

/** MessagePack under another content type, with a count of the values encoded. */
function countingCodec(name: string): CallCodec & { written: number } {
  const inner = messagePackCodec();
  const codec: Codec = {
    encode(value) {
      counted.written++;
      return inner.encode(value);
    },
    decode: (bytes) => inner.decode(bytes),
  };
  const counted = { type: name, written: 0, of: () => ({ input: codec, output: codec }) };
  return counted;
}

async function scene(server: Partial<RpcServerOptions> = {}, client: Partial<RpcClientOptions> = {}) {
  const time = new Scene();
  await time.server('server', implement(stock, handlers), server);
  return { time, client: (await time.client(['server'], client)).service(stock) };
}

describe('the codec of a call', () => {
  it.each([
    ['JSON', jsonCodec()],
    ['Protobuf', protobufCodec(root)],
  ])('can be %s, for unary calls and stream items', async (_, codec) => {
    const { time, client } = await scene({ codecs: [codec] }, { codecs: [codec] });
    expect(await time.settled(client.reserve({ name: 'a', count: 2 }))).toEqual({ left: 3 });
    const items = await time.settled(Array.fromAsync(client.pass([{ name: 'a' }, { name: 'b' }])));
    expect(items).toMatchObject([{ name: 'a' }, { name: 'b' }]);
    await time.settled(client.stop());
  });

  it("is the client's first codec that the server also supports", async () => {
    const [best, second, third] = [countingCodec('x/best'), countingCodec('x/second'), countingCodec('x/third')];
    const { time, client } = await scene({ codecs: [third, second] }, { codecs: [best, second, third] });
    for (let i = 0; i < 10; i++) await time.settled(client.plain('a'));
    // The client tried its preferred codec once.
    expect([best.written, second.written, third.written]).toEqual([1, 20, 0]);
  });

  it("can be added to the client's array before the first call", async () => {
    const [codec, codecs] = [countingCodec('x/late'), [jsonCodec()]];
    const { time, client } = await scene({ codecs: [codec] }, { codecs });
    codecs.unshift(codec);
    await time.settled(client.plain('a'));
    expect(codec.written).toBe(2);
  });

  it('falls back to the next codec for methods that the first does not cover', async () => {
    const codecs = [protobufCodec(root), countingCodec('x/other')] as const;
    const { time, client } = await scene({ codecs }, { codecs });
    expect(await time.settled(client.plain('a'))).toBe('a');
    expect(codecs[1].written).toBe(2);
  });

  it('is renegotiated after a minute, since the server may have been upgraded', async () => {
    const codec = countingCodec('x/new');
    const { time, client } = await scene({}, { codecs: [codec] });
    await time.settled(client.plain('a'));
    await time.server('server', implement(stock, handlers), { codecs: [codec] });
    await time.settled(client.plain('a'));
    expect(codec.written).toBe(1);
    await time.clock.run(60_000);
    await time.settled(client.plain('a'));
    expect(codec.written).toBe(3);
  });

  it('is remembered for a limited number of servers', () => {
    const negotiation = new Negotiation([countingCodec('x/a')], new VirtualClock());
    const call = { service: 'stock', method: 'plain', metadata: {} };
    const codec = negotiation.choose('0', call)!;
    const refusal = new RequestError('unsupported-type', '');
    for (let i = 0; i < 10_000; i++) negotiation.isRefusal(refusal, String(i), call, codec);
    expect(negotiation.choose('0', call)).toBeUndefined();
    negotiation.isRefusal(refusal, '10000', call, codec);
    expect(negotiation.choose('0', call)).toBe(codec);
    expect(negotiation.choose('1', call)).toBeUndefined();
  });

  it('refuses unencodable input before it is sent', async () => {
    const { time, client } = await scene({}, { codecs: [jsonCodec()] });
    const call = client.echo({ name: 'a', data: new Uint8Array(1) });
    expect(await time.rejection(call)).toMatchObject({ code: 'not-encodable', outcome: 'failed' });
  });

  it('fails the call with the outcome `unknown` if the output cannot be encoded', async () => {
    const time = new Scene();
    await time.server('server', implement(stock, { ...handlers, plain: () => 1n as never }));
    const client = (await time.client(['server'], { codecs: [jsonCodec()] })).service(stock);
    expect(await time.rejection(client.plain('a'))).toMatchObject({ code: 'internal', outcome: 'unknown' });
  });

  it.each([
    ['is not bytes', 'x'],
    ['cannot be decoded', new Uint8Array([1, 2, 3])],
  ])('refuses untrusted input that %s', async (_, input) => {
    const { time } = await scene();
    const requests = openRequests(time.transport('stranger').channel('rpc'), { clock: time.clock });
    await time.clock.run(0);
    const call = requests.request('server', ['stock/plain application/json', input, 1000]);
    expect(await time.rejection(call)).toMatchObject({ code: 'malformed', outcome: 'failed' });
  });

  it.each([
    ['`codecs` is not an array', { codecs: jsonCodec() as never }, /codecs is an object; it must be a list/],
    [
      'its `type` is not a content type',
      { codecs: [{ ...jsonCodec(), type: 'JSON' }] },
      /"JSON"; it must be a content type/,
    ],
  ])('is refused when %s', (_, options, message) => {
    expect(() => rpcServer({ services: [], ...options })).toThrow(message);
  });
});

describe('protobufCodec', () => {
  const roundTrip = (value: unknown): unknown => codecs.decode(codecs.encode(value));

  it('decodes to plain numbers, strings and Uint8Arrays, like other codecs', () => {
    const item = { name: 'a', count: 2 ** 40, color: 'BLUE', data: new Uint8Array([1, 2]) };
    expect(roundTrip({ ...item, parts: [item] })).toEqual({ ...item, parts: [{ ...item, parts: [] }] });
    expect(Object.getPrototypeOf((roundTrip(item) as Item).data)).toBe(Uint8Array.prototype);
  });

  it('fills in defaults for absent fields, but omits absent messages', () => {
    expect(roundTrip({})).toEqual({ name: '', count: 0, color: 'RED', data: new Uint8Array(0), parts: [] });
  });

  it.each(['shop.Stock', 'shop.stock', 'Stock', 'stock'])('finds the service by the name %s', (name) => {
    expect(protobufCodec(root).of(name, 'reserve')).toBeDefined();
  });

  it.each([
    ['service', 'sale', 'echo'],
    ['service, but a message of that name', 'item', 'echo'],
    ['method', 'stock', 'sell'],
  ])('has no codec when there is no such %s', (_, service, name) => {
    expect(protobufCodec(root).of(service, name)).toBeUndefined();
  });

  it('refuses to encode values that do not match the message type', () => {
    expect(() => codecs.encode('a')).toThrow('the value must be a plain object');
    expect(() => codecs.encode({ parts: 5 })).toThrow('parts must be an array');
  });
});

describe('over HTTP', () => {
  const protobufCalls = protobufCodec(root);
  const withProtobuf = httpHandler(rpcServer({ services: [implement(stock, handlers)], codecs: [protobufCalls] }));
  const without = httpHandler(rpcServer({ services: [implement(stock, handlers)] }));
  const types = { json: 'application/json', protobuf: 'application/protobuf', msgpack: 'application/msgpack' };

  async function ask(path: string, headers: Record<string, string>, body: Uint8Array | string): Promise<Response> {
    return withProtobuf(new Request(`http://api/stock/${path}`, { method: 'POST', headers, body: body as string }));
  }

  it.each([
    ["the request's type without Accept", undefined, types.json],
    ["the request's type when Accept allows any", 'text/plain, */*', types.json],
    ['the type in Accept', types.protobuf, types.protobuf],
    ['the first supported type in Accept', `text/html, ${types.msgpack};q=0.9`, types.msgpack],
    ["the request's type when Accept has no supported type", 'text/html', types.json],
  ])("the response's content type is %s", async (_, accept, expected) => {
    const headers = { 'content-type': types.json, ...(accept !== undefined && { accept }) };
    const response = await ask('reserve', headers, '{"name":"a"}');
    expect(response.headers.get('content-type')).toBe(expected);
  });

  it('errors are JSON when the request is Protobuf', async () => {
    const response = await ask('reserve', { 'content-type': types.protobuf }, new Uint8Array([10, 200]));
    expect(response.status).toBe(400);
    expect(await response.json()).toMatchObject({ code: 'malformed', outcome: 'failed' });
  });

  it.each([
    ['with Protobuf', withProtobuf, [types.protobuf, types.protobuf]],
    ['without Protobuf by falling back to JSON', without, [types.protobuf, types.json, types.json]],
  ])('a client with Protobuf calls a server %s', async (_, handler, expected) => {
    const sent: (string | null)[] = [];
    const fetch = (path: unknown, init?: RequestInit): Promise<Response> => {
      const request = new Request(`http://api${path as string}`, init);
      sent.push(request.headers.get('content-type'));
      return handler(request);
    };
    const client = httpClient({ fetch, codecs: [protobufCalls] }).service(stock);
    expect(await client.reserve({ name: 'a', count: 5 })).toEqual({ left: 0 });
    expect(await client.reserve({ name: 'a', count: 1 })).toEqual({ left: 4 });
    expect(sent).toEqual(expected);
    await client.stop();
    expect(await client.plain('a')).toBe('a');
  });
});

describe('jsonCodec', () => {
  const { input: json } = jsonCodec().of('stock', 'echo')!;

  it.each([
    ['a Uint8Array', new Uint8Array(1)],
    ['a Buffer', Buffer.from([1])],
    ['a Buffer in a list in an object', { parts: [Buffer.from([1])] }],
    ['a Buffer in what toJSON returns', { toJSON: () => ({ data: Buffer.from([1]) }) }],
    ['bytes that toJSON returns', { toJSON: () => Buffer.from([1]) }],
    ['an ArrayBuffer', new ArrayBuffer(1)],
    ['a Float32Array', new Float32Array(1)],
  ])('refuses %s, and says how to send bytes', (_, value) => {
    expect(() => json.encode(value)).toThrow(/JSON has no bytes.*application\/msgpack/);
  });

  it.each([new Map([['a', 1]]), new Set(['a'])])('refuses %o, which would arrive empty', (value) => {
    expect(() => json.encode({ value })).toThrow(/value is of type (Map|Set), which JSON cannot hold/);
  });

  it('encodes the result of toJSON()', () => {
    const value = { at: new Date(0), price: { toJSON: () => ({ cents: 5 }) } };
    expect(json.decode(json.encode(value))).toEqual({ at: '1970-01-01T00:00:00.000Z', price: { cents: 5 } });
  });
});
