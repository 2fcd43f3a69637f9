import { describe, expect, it } from 'vitest';
import { answerMetadata, implement, RequestError } from '../../../../src/entries/rpc.ts';
import type { GrpcClientOptions } from '../../../../src/entries/rpc/grpc.ts';
import { Authority } from '../../../transport/certificates.ts';
import { stock as protoStock } from '../protobuf/shop.ts';
import { serveRawHttp2, clientOf, drain, failureOf, kinds } from './client-scene.ts';
import { dial, frame, send, serve } from './scene.ts';

const services = [
  implement(kinds, {
    read: (_, { from }) => from,
    write(fails, context) {
      const { headers, trailers } = answerMetadata(context);
      headers['x-first'] = context.metadata['x-user']!;
      trailers['x-last-bin'] = 'AQI=';
      if (fails === true) throw new RequestError('sold-out', 'no');
      return null;
    },
    upload: () => null,
    download: () => [],
    chat: (items) => items,
  }),
];

it.each([undefined, 'gzip'] as const)(
  'three streams keep their items in order, with compression %s',
  async (compression) => {
    const { grpc } = await serve({ services }, { compression });
    const { chat } = clientOf([grpc.address], { compression });
    const streams = [...'abc'].map((letter) => [70_001, 0, 300, 1].map((length) => letter.repeat(length)));
    expect(await Promise.all(streams.map((items) => drain(chat(items))))).toEqual(streams.map((items) => ({ items })));
  },
);

it.each([false, true])('a call receives its headers and trailers (call fails: %s)', async (fails) => {
  const { grpc } = await serve({ services });
  const parts: unknown[] = [];
  const { write } = clientOf([grpc.address]);
  await failureOf(write(fails, { metadata: { 'x-user': 'ann' }, onMetadata: (...part) => void parts.push(part) }));
  expect(parts).toMatchObject([
    [{ 'x-first': 'ann' }, 'headers'],
    [{ 'x-last-bin': 'AQI=' }, 'trailers'],
  ]);
});

describe('mutual TLS', async () => {
  const issue = async (authority: Authority, name: string) => {
    const { cert, key, ca } = await authority.issue(name, { names: [{ type: 'dns', value: name }] });
    return { cert, key, ca };
  };
  const authority = await Authority.create('shop');
  const stock = await issue(authority, 'stock.test');
  const orders = await issue(authority, 'orders.test');
  const stranger = await issue(await Authority.create('other'), 'stock.test');

  /** The name by which the server knows the client, or `refused`. */
  async function nameAt(address: string, options: Partial<GrpcClientOptions>): Promise<unknown> {
    const { client, read } = clientOf([address], { tls: orders, authority: 'stock.test', ...options });
    let name: unknown;
    void failureOf(read(null).then((output) => (name = output)));
    await expect.poll(() => name ?? client.status().servers[0]!.error).toBeDefined();
    return name ?? 'refused';
  }

  it.each([
    ['the right certificate', 'orders.test', {}],
    ['no certificate', 'refused', { tls: { ca: stock.ca } }],
    ['a certificate from another CA', 'refused', { tls: { ...stranger, ca: stock.ca } }],
    ['no trust in the server', 'refused', { tls: { ...orders, ca: stranger.ca } }],
    ['the wrong server name', 'refused', { authority: 'other.test' }],
  ])('authenticating a client with %s yields: %s', async (_, expected, options) => {
    const { grpc } = await serve({ services }, { tls: stock });
    expect(await nameAt(grpc.address, options)).toBe(expected);
  });

  it('refuses a server whose certificate does not match its address when `authority` is unset', async () => {
    const { grpc } = await serve({ services }, { tls: stock });
    expect(await nameAt(grpc.address, { authority: undefined })).toBe('refused');
  });

  it("uses the certificate passed to the client's setTls()", async () => {
    const { grpc } = await serve({ services }, { tls: stock });
    const { client, read } = clientOf([grpc.address], { tls: stock, authority: 'stock.test' });
    client.setTls(orders);
    expect(await read(null)).toBe('orders.test');
  });

  it("cannot be turned on or off by the server's setTls()", async () => {
    const oneWay = { cert: stock.cert, key: stock.key };
    for (const [tls, next] of [
      [oneWay, stock],
      [stock, oneWay],
      [undefined, oneWay],
    ] as const) {
      const { grpc } = await serve({ services }, { tls });
      expect(() => grpc.setTls(next)).toThrow('of the same kind');
      await grpc.close();
    }
  });

  it('refuses a key without its certificate', () => {
    expect(() => clientOf([], { tls: { key: orders.key } })).toThrow('cert');
  });

  it("uses the certificate and CA passed to the server's setTls()", async () => {
    const { grpc } = await serve({ services }, { tls: stranger });
    grpc.setTls(stock);
    expect(await nameAt(grpc.address, {})).toBe('orders.test');
  });
});

it('a method from a .proto file is called by its .proto name, and accepts an undefined input', async () => {
  const { client, heads } = await serveRawHttp2((stream) =>
    stream.respond({ 'grpc-status': '5' }, { endStream: true }),
  );
  await failureOf(client.service(protoStock).reserve(undefined as never));
  expect(heads).toMatchObject([{ ':path': '/shop.Stock/Reserve', 'content-type': 'application/grpc' }]);
});

it('the health service reports NOT_SERVING once the RPC server is closed', async () => {
  const { server, grpc } = await serve({ services });
  await server.close();
  const { messages } = await send(await dial(grpc.address), 'grpc.health.v1.Health/Check', frame({}));
  expect(messages.map(String)).toEqual(['{"status":2}']);
});
