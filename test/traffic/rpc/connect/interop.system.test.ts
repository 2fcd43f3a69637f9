import { once } from 'node:events';
import { Agent, createServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { createFileRegistry, fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { Code, createClient, type CallOptions, type ConnectError, type Transport } from '@connectrpc/connect';
import { createWritableIterable } from '@connectrpc/connect/protocol';
import {
  compressionGzip,
  createConnectTransport,
  createGrpcTransport,
  Http2SessionManager,
} from '@connectrpc/connect-node';
import protobuf from 'protobufjs';
import descriptor from 'protobufjs/ext/descriptor.js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { fetchListener } from '../../../../src/entries/http/node.ts';
import { protobufCodec, rpcServer, type RpcServer } from '../../../../src/entries/rpc.ts';
import { openGrpcServer } from '../../../../src/entries/rpc/grpc.ts';
import { httpHandler } from '../../../../src/entries/rpc/http.ts';
import { errorOfStatus } from '../../../../src/traffic/rpc/status.ts';
import {
  INITIAL,
  INTEROP_PROTO,
  interopHandlers,
  interopRoot,
  ofSize,
  TRAILING,
  type Message,
} from '../grpc/interop.ts';

/**
 * Builds the descriptors that connect-es accepts instead of generated code. The descriptors from protobufjs lack fully
 * qualified names and JSON names.
 */
function registry() {
  const root = protobuf.parse(INTEROP_PROTO).root.resolveAll() as unknown as { toDescriptor(syntax: string): object };
  const set = fromBinary(
    FileDescriptorSetSchema,
    descriptor.FileDescriptorSet.encode(root.toDescriptor('proto3')).finish(),
  );
  const inFull = (name: string) => `.grpc.testing.${name.replace(/^.*\./, '')}`;
  for (const field of set.file[0]!.messageType.flatMap((message) => message.field)) {
    field.jsonName = protobuf.util.camelCase(field.name);
    if (field.typeName !== '') field.typeName = inFull(field.typeName);
  }
  return createFileRegistry(set);
}

const services = registry();

type Input = Message | AsyncIterable<Message>;
type Client = Record<string, (input: Input, options?: CallOptions) => Promise<Message> & AsyncIterable<Message>>;

const listen = { host: '127.0.0.1', port: 0 };

/** Each entry starts one kind of listener and returns its port. */
const LISTENERS = {
  'node:http': (server: RpcServer) => portOf(createServer(fetchListener(httpHandler(server)))),
  'node:http2': (server: RpcServer) => portOf(createHttp2Server(fetchListener(httpHandler(server)))),
  async openGrpcServer(server: RpcServer) {
    const grpc = await openGrpcServer(server, { listen, http: httpHandler(server) });
    onTestFinished(() => grpc.close());
    return grpc.port;
  },
};

async function portOf(listener: ReturnType<typeof createServer | typeof createHttp2Server>): Promise<number> {
  const sockets: Socket[] = [];
  listener.on('connection', (socket: Socket) => sockets.push(socket));
  await once(listener.listen(listen), 'listening');
  onTestFinished(() => (listener.close(), sockets.forEach((socket) => socket.destroy())));
  return (listener.address() as AddressInfo).port;
}

type Variant = readonly [protocol: 'Connect' | 'gRPC', '1.1' | '2', 'proto' | 'json' | 'gzip', keyof typeof LISTENERS];

function transportOf([protocol, httpVersion, form]: Variant, port: number): Transport {
  const baseUrl = `http://127.0.0.1:${port}`;
  const [sessionManager, agent] = [new Http2SessionManager(baseUrl), new Agent({ keepAlive: true })];
  onTestFinished(() => (sessionManager.abort(), agent.destroy()));
  const gzip = form === 'gzip' && { sendCompression: compressionGzip, compressMinBytes: 0 };
  const options = { baseUrl, useBinaryFormat: form !== 'json', ...gzip };
  if (protocol === 'gRPC') return createGrpcTransport({ ...options, sessionManager });
  return createConnectTransport(
    httpVersion === '2'
      ? { ...options, httpVersion, sessionManager }
      : { ...options, httpVersion, nodeOptions: { agent } },
  );
}

const clientOf = (transport: Transport, service = 'TestService') =>
  createClient(services.getService(`grpc.testing.${service}`)!, transport) as unknown as Client;

async function start(variant: Variant) {
  const errors: unknown[] = [];
  const onError = (error: unknown) => void errors.push(error);
  const server = rpcServer({ services: [interopHandlers], codecs: [protobufCodec(interopRoot)], onError });
  const port = await LISTENERS[variant[3]](server);
  const transport = transportOf(variant, port);
  return { server, errors, port, transport, client: clientOf(transport) };
}

async function* from(messages: readonly Message[]): AsyncGenerator<Message> {
  for (const message of messages) yield await Promise.resolve(message);
}

async function sizesOf(answers: AsyncIterable<Message>): Promise<number[]> {
  const sizes = [];
  for await (const { payload } of answers) sizes.push(payload!.body.length);
  return sizes;
}

const errorOf = (call: Promise<unknown>) =>
  call.then(
    () => expect.unreachable(),
    (error: ConnectError) => error,
  );

const [IN, OUT] = [
  [27_182, 8, 1828, 45_904],
  [31_415, 9, 2653, 58_979],
];

const VARIANTS: readonly Variant[] = [
  ['Connect', '1.1', 'proto', 'node:http'],
  ['Connect', '1.1', 'json', 'node:http'],
  ['Connect', '2', 'proto', 'node:http2'],
  ['Connect', '2', 'json', 'openGrpcServer'],
  ['Connect', '1.1', 'gzip', 'openGrpcServer'],
  ['gRPC', '2', 'proto', 'openGrpcServer'],
  ['gRPC', '2', 'json', 'openGrpcServer'],
  ['gRPC', '2', 'gzip', 'openGrpcServer'],
];

describe.each(VARIANTS)(
  'the interop cases, with connect-node as the client: %s, HTTP/%s, %s, served by %s',
  (...variant) => {
    it('serves a unary call with an empty message', async () => {
      expect(await (await start(variant)).client.emptyCall!({})).toEqual({ $typeName: 'grpc.testing.Empty' });
    });

    it('serves a unary call with a large message', async () => {
      const { payload } = await (await start(variant)).client.unaryCall!({ ...ofSize(271_828), responseSize: 314_159 });
      expect(payload!.body.length).toBe(314_159);
    });

    it('reads a client stream', async () => {
      const total = await (await start(variant)).client.streamingInputCall!(from(IN.map((size) => ofSize(size))));
      expect(total.aggregatedPayloadSize).toBe(74_922);
    });

    it('sends a stream', async () => {
      const answers = (await start(variant)).client.streamingOutputCall!({
        responseParameters: OUT.map((size) => ({ size })),
      });
      expect(await sizesOf(answers)).toEqual(OUT);
    });

    it('answers each item of a stream before the next is sent', async () => {
      const [requests, sizes] = [createWritableIterable<Message>(), [] as number[]];
      const ask = (at: number) => void requests.write({ ...ofSize(IN[at]), responseParameters: [{ size: OUT[at]! }] });
      ask(0);
      for await (const { payload } of (await start(variant)).client.fullDuplexCall!(requests)) {
        if (sizes.push(payload!.body.length) < OUT.length) ask(sizes.length);
        else requests.close();
      }
      expect(sizes).toEqual(OUT);
    });

    it('answers an empty stream', async () => {
      expect(await sizesOf((await start(variant)).client.fullDuplexCall!(from([])))).toEqual([]);
    });

    it.each(['streamingInputCall', 'fullDuplexCall'])('ends the handler of %s when it is cancelled', async (name) => {
      const [{ client, server, errors }, caller] = [await start(variant), new AbortController()];
      const requests = createWritableIterable<Message>();
      requests.write({ ...ofSize(1), responseParameters: [{ size: 1 }] }).catch(() => {});
      const call = client[name]!(requests, { signal: caller.signal });
      const error = errorOf(name === 'fullDuplexCall' ? sizesOf(call) : call);
      await expect.poll(() => server.status().running).toBe(1);
      caller.abort();
      expect((await error).code).toBe(Code.Canceled);
      await expect.poll(() => server.status().running).toBe(0);
      expect(errors).toEqual([]);
    });

    it('enforces the deadline of an idle call on the server side', async () => {
      const requests = createWritableIterable<Message>();
      requests.write({}).catch(() => {});
      const headers = variant[0] === 'gRPC' ? { 'grpc-timeout': '50m' } : { 'connect-timeout-ms': '50' };
      const { code, details } = await errorOf(
        sizesOf((await start(variant)).client.fullDuplexCall!(requests, { headers })),
      );
      expect([code, details.length]).toEqual([Code.DeadlineExceeded, 1]);
    });

    it.each(['unaryCall', 'streamingOutputCall'])(
      'sends headers and trailers with the response of %s',
      async (name) => {
        const got: (string | null)[] = [];
        const call = (await start(variant)).client[name]!(
          {},
          {
            headers: { [INITIAL]: 'first', [TRAILING]: 'q6ur' },
            onHeader: (headers) => got.push(headers.get(INITIAL)),
            onTrailer: (trailers) => got.push(trailers.get(TRAILING)),
          },
        );
        await (name === 'unaryCall' ? call : sizesOf(call));
        expect(got).toEqual(['first', 'q6ur']);
      },
    );

    it.each(['unaryCall', 'streamingOutputCall'])(
      'returns every status code, and a message with special characters, from %s',
      async (name) => {
        const [{ client }, message] = [
          await start(variant),
          '\t\nspace at both ends,\r\n100 % of the BMP ☺ and beyond 😈 ',
        ];
        for (let code = 1; code <= 16; code++) {
          const call = client[name]!({ responseStatus: { code, message } });
          // The message of an internal error stays on the server.
          const expected = code === Number(Code.Internal) ? { code } : { code, rawMessage: message };
          expect(await errorOf(name === 'unaryCall' ? call : sizesOf(call))).toMatchObject(expected);
        }
      },
    );

    it.each(['TestService', 'UnimplementedService'])(
      "returns UNIMPLEMENTED with quorate's code and outcome for a method that %s lacks",
      async (service) => {
        const { code, details } = await errorOf(
          clientOf((await start(variant)).transport, service).unimplementedCall!({}),
        );
        const own = errorOfStatus(
          { code, message: '', details: details as never },
          `grpc.testing.${service}/UnimplementedCall`,
        );
        expect([code, own.code, own.outcome]).toEqual([Code.Unimplemented, 'unknown-method', 'failed']);
      },
    );
  },
);

describe('a shared port', () => {
  it('answers gRPC, Connect and plain JSON', async () => {
    const { port } = await start(['gRPC', '2', 'proto', 'openGrpcServer']);
    const calls = VARIANTS.map((variant) => clientOf(transportOf(variant, port)).unaryCall!({ responseSize: 3 }));
    expect((await Promise.all(calls)).map(({ payload }) => payload!.body.length)).toEqual(VARIANTS.map(() => 3));
    expect(
      (await fetch(`http://127.0.0.1:${port}/grpc.testing.TestService/emptyCall`, { method: 'POST' })).status,
    ).toBe(200);
  });
});
