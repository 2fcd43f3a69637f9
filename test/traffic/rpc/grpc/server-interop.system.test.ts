import { once } from 'node:events';
import * as grpcJs from '@grpc/grpc-js';
import { fromJSON } from '@grpc/proto-loader';
import { describe, expect, it, onTestFinished } from 'vitest';
import { protobufCodec } from '../../../../src/entries/rpc.ts';
import type { GrpcServerOptions } from '../../../../src/entries/rpc/grpc.ts';
import { isThorough } from '../../../support/budget.ts';
import { Authority } from '../../../transport/certificates.ts';
import { INITIAL, interopHandlers, interopRoot, ofSize, TRAILING, type Message } from './interop.ts';
import { serve } from './scene.ts';

const definitions = fromJSON(interopRoot.toJSON(), { defaults: true });
const [IN, OUT] = [
  [27_182, 8, 1828, 45_904],
  [31_415, 9, 2653, 58_979],
];

interface Setup {
  readonly server?: Partial<GrpcServerOptions>;
  readonly client?: grpcJs.ClientOptions;
  readonly credentials?: grpcJs.ChannelCredentials;
  readonly service?: string;
  /** The address of a second server. */
  readonly other?: string;
}

async function start({ server, client: options, credentials, service = 'TestService', other }: Setup = {}) {
  const callers: string[] = [];
  const served = await serve(
    {
      services: [interopHandlers],
      codecs: [protobufCodec(interopRoot)],
      middleware: [(next) => (input, context) => (callers.push(context.from), next(input, context))],
    },
    server,
  );
  const Client = grpcJs.makeClientConstructor(
    definitions[`grpc.testing.${service}`] as grpcJs.ServiceDefinition,
    service,
  );
  const own = { 'grpc.enable_http_proxy': 0, 'grpc.use_local_subchannel_pool': 1, ...options };
  const client = new Client(
    `ipv4:${[served.grpc.address, ...(other === undefined ? [] : [other])].join()}`,
    credentials ?? grpcJs.credentials.createInsecure(),
    own,
  );
  onTestFinished(() => client.close());
  /** Starts a call of any kind, and collects its headers, responses and status. */
  const call = (name: string, request?: Message, metadata = new grpcJs.Metadata(), more: grpcJs.CallOptions = {}) => {
    const [answers, headers] = [[] as Message[], new grpcJs.Metadata()];
    const given = [...(request === undefined ? [] : [request]), metadata, more];
    const gather = (_: unknown, answer?: Message) => answer && answers.push(answer);
    const last = Client.service[name]!.responseStream ? [] : [gather];
    const begin = client[name] as (...all: unknown[]) => grpcJs.ClientDuplexStream<Message, Message>;
    const stream = begin.call(client, ...given, ...last);
    stream.on('data', (answer: Message) => answers.push(answer)).on('error', () => {});
    stream.on('metadata', (given: grpcJs.Metadata) => headers.merge(given));
    const read = last.length === 0 && new Promise((resolve) => stream.on('end', resolve).on('error', resolve));
    const ended = new Promise<grpcJs.StatusObject>((resolve) => stream.on('status', resolve)).then(async (status) => {
      await read;
      return { ...status, headers, answers, sizes: answers.map(({ payload }) => payload?.body.length) };
    });
    return { stream, ended };
  };
  return { ...served, call, callers };
}

describe.each([
  ['plain', {}],
  ['with gzip', { server: { compression: 'gzip' }, client: { 'grpc.default_compression_algorithm': 2 } }],
] as const)('the interop cases, with grpc-js as the client, %s', (_, setup) => {
  it('serves a unary call with an empty message', async () => {
    const { call } = await start(setup);
    expect(await call('EmptyCall', {}).ended).toMatchObject({ code: 0, answers: [{}] });
  });

  it('serves a unary call with a large message', async () => {
    const { call } = await start(setup);
    const { ended } = call('UnaryCall', { ...ofSize(271_828), responseSize: 314_159 });
    expect(await ended).toMatchObject({ code: 0, sizes: [314_159] });
  });

  it('reads a client stream', async () => {
    const { stream, ended } = (await start(setup)).call('StreamingInputCall');
    for (const size of IN) stream.write(ofSize(size));
    stream.end();
    expect(await ended).toMatchObject({ code: 0, answers: [{ aggregatedPayloadSize: 74_922 }] });
  });

  it('sends a stream', async () => {
    const { ended } = (await start(setup)).call('StreamingOutputCall', {
      responseParameters: OUT.map((size) => ({ size })),
    });
    expect(await ended).toMatchObject({ code: 0, sizes: OUT });
  });

  it('answers each item of a stream before the next is sent', async () => {
    const { stream, ended } = (await start(setup)).call('FullDuplexCall');
    for (const [at, size] of OUT.entries()) {
      stream.write({ ...ofSize(IN[at]), responseParameters: [{ size }] });
      await once(stream, 'data');
    }
    stream.end();
    expect(await ended).toMatchObject({ code: 0, sizes: OUT });
  });

  it('answers an empty stream', async () => {
    const { stream, ended } = (await start(setup)).call('FullDuplexCall');
    stream.end();
    expect(await ended).toMatchObject({ code: 0, sizes: [] });
  });
});

describe('the interop cases of errors and metadata, with grpc-js as the client', () => {
  it('ends a call that is cancelled before its first item', async () => {
    const { call, server, grpc } = await start();
    const { stream, ended } = call('StreamingInputCall');
    await expect.poll(() => server.status().running).toBe(1);
    stream.cancel();
    expect((await ended).code).toBe(grpcJs.status.CANCELLED);
    await expect.poll(() => [server.status().running, grpc.status().calls]).toEqual([0, 0]);
  });

  it('ends a call that is cancelled after its first answer', async () => {
    const { call, server, errors } = await start();
    const { stream, ended } = call('FullDuplexCall');
    stream.write({ responseParameters: [{ size: 31_415 }] });
    await once(stream, 'data');
    stream.cancel();
    expect((await ended).code).toBe(grpcJs.status.CANCELLED);
    await expect.poll(() => server.status().running).toBe(0);
    expect(errors).toEqual([]);
  });

  it('ends a silent call at its deadline', async () => {
    const { call, server } = await start();
    const { ended } = call('FullDuplexCall', undefined, undefined, { deadline: Date.now() + 50 });
    expect((await ended).code).toBe(grpcJs.status.DEADLINE_EXCEEDED);
    await expect.poll(() => server.status().running).toBe(0);
  });

  it.each(['UnaryCall', 'StreamingOutputCall'])('sends headers and trailers with the response of %s', async (name) => {
    const metadata = new grpcJs.Metadata();
    metadata.set(INITIAL, 'test_initial_metadata_value');
    for (const bytes of [[0xab, 0xab, 0xab], [1]]) metadata.add(TRAILING, Buffer.from(bytes));
    const request = name === 'UnaryCall' ? { responseSize: 1 } : { responseParameters: [{ size: 1 }] };
    const { headers, metadata: trailers } = await (await start()).call(name, request, metadata).ended;
    expect(headers.get(INITIAL)).toEqual(['test_initial_metadata_value']);
    expect(trailers.get(TRAILING)).toEqual(metadata.get(TRAILING));
  });

  it('preserves whitespace and emoji in a status message', async () => {
    const message = '\t\nspace at both ends,\r\n100 % of the BMP ☺ and beyond 😈 ';
    const { ended } = (await start()).call('UnaryCall', { responseStatus: { code: 2, message } });
    expect(await ended).toMatchObject({ code: 2, details: message });
  });

  it('returns every status code that a handler throws', async () => {
    const { call } = await start();
    const codes = Array.from({ length: 16 }, (_, at) => at + 1);
    const ends = codes.map((code) => call('UnaryCall', { responseStatus: { code, message: 'no' } }).ended);
    expect((await Promise.all(ends)).map(({ code }) => code)).toEqual(codes);
  });

  it.each(['TestService', 'UnimplementedService'])(
    'returns UNIMPLEMENTED for a method that %s lacks',
    async (service) => {
      const { ended } = (await start({ service })).call('UnimplementedCall', {});
      expect((await ended).code).toBe(grpcJs.status.UNIMPLEMENTED);
    },
  );

  it('lets an in-flight grpc-js call finish during shutdown', async () => {
    const { call, grpc, server } = await start();
    const { stream, ended } = call('StreamingInputCall');
    await expect.poll(() => server.status().running).toBe(1);
    const closed = grpc.close();
    await once(grpc.signal, 'abort');
    stream.end(ofSize(3));
    expect(await ended).toMatchObject({ code: 0, answers: [{ aggregatedPayloadSize: 3 }] });
    await closed;
  });

  it.runIf(isThorough)(
    'fails no call of a busy grpc-js client during shutdown if another server is available',
    async () => {
      const other = await serve({ services: [interopHandlers], codecs: [protobufCodec(interopRoot)] });
      const spread = { 'grpc.service_config': '{"loadBalancingConfig":[{"round_robin":{}}]}' };
      const { call, grpc, callers } = await start({ client: spread, other: other.grpc.address });
      const codes = new Set<number>();
      const busy = Array.from({ length: 32 }, async () => {
        while (grpc.status().state !== 'closed') codes.add((await call('EmptyCall', {}).ended).code);
      });
      await expect.poll(() => callers.length).toBeGreaterThan(100);
      await Promise.all([grpc.close(), ...busy]);
      expect([...codes]).toEqual([0]);
    },
  );
});

describe('TLS, with grpc-js as the client', () => {
  const names = [{ type: 'dns', value: 'stock.test' }] as const;
  const client = { 'grpc.ssl_target_name_override': 'stock.test' };
  const credentialsOf = (...pems: string[]) =>
    grpcJs.credentials.createSsl(...(pems.map((pem) => Buffer.from(pem)) as [Buffer]));

  it("passes the name in the client's certificate to handlers", async () => {
    const authority = await Authority.create('shop');
    const [tls, own] = [await authority.issue('stock', { names }), await authority.issue('orders')];
    const { call, callers } = await start({
      server: { tls },
      client,
      credentials: credentialsOf(own.ca, own.key, own.cert),
    });
    expect((await call('EmptyCall', {}).ended).code).toBe(0);
    expect(callers).toEqual(['orders']);
  });

  it('refuses a client without a certificate when `ca` is set', async () => {
    const tls = await (await Authority.create('shop')).issue('stock', { names });
    const { call, callers } = await start({ server: { tls }, client, credentials: credentialsOf(tls.ca) });
    expect((await call('EmptyCall', {}).ended).code).toBe(grpcJs.status.UNAVAILABLE);
    expect(callers).toEqual([]);
  });

  it('presents the certificate from setTls() to the next client', async () => {
    const [old, next] = await Promise.all(
      ['old', 'next'].map(async (name) => (await Authority.create(name)).issue('stock', { names })),
    );
    const { call, grpc } = await start({
      server: { tls: { cert: old!.cert, key: old!.key } },
      client,
      credentials: credentialsOf(next!.ca),
    });
    grpc.setTls({ cert: next!.cert, key: next!.key });
    expect((await call('EmptyCall', {}).ended).code).toBe(0);
  });

  it('does not let setTls() remove the CA', async () => {
    const tls = await (await Authority.create('shop')).issue('stock', { names });
    const { grpc } = await start({ server: { tls } });
    expect(() => grpc.setTls({ cert: tls.cert, key: tls.key })).toThrow(/without ca/);
  });
});
