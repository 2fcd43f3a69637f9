/** Every protocol with each of its codecs, as clients of one service with a method of each kind. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import protobuf from 'protobufjs';
import { fetchListener } from '../../../src/entries/http/node.ts';
import { jsonCodec, protobufCodec, rpcClient, type CallCodec, type RpcServer } from '../../../src/entries/rpc.ts';
import { grpcClient, openGrpcServer } from '../../../src/entries/rpc/grpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { encodeMessage, messagePack, type MethodCodecs } from '../../../src/traffic/rpc/codecs.ts';
import { streamsInput, type Methods, type ServiceDefinition } from '../../../src/traffic/rpc/contract.ts';
import { envelope, EnvelopeReader, type Envelope } from '../../../src/traffic/rpc/envelopes.ts';
import type { ConnectError } from '../../../src/traffic/rpc/http/connect/wire.ts';
import { json } from '../../../src/traffic/rpc/json.ts';
import { serviceClient, type ServiceClient } from '../../../src/traffic/rpc/service-client.ts';
import { errorOfStatus, STATUSES } from '../../../src/traffic/rpc/status.ts';

export const { root } = protobuf.parse(`syntax = "proto3";
  message Row { string name = 1; repeated Row rows = 2; bytes image = 3; map<string, int32> cents = 4; }
  service Rows {
    rpc One(Row) returns (Row);
    rpc Down(Row) returns (stream Row);
    rpc Up(stream Row) returns (Row);
    rpc Both(stream Row) returns (stream Row);
  }
  service Checked { rpc One(Row) returns (Row); rpc Up(stream Row) returns (Row); }`);

export const KINDS = { one: 'none', down: 'server', up: 'client', both: 'both' } as const;
export type Kind = keyof typeof KINDS;

export const PROTOCOLS = ['a transport', 'plain HTTP', 'Connect', 'gRPC'] as const;
export const CODECS = ['MessagePack', 'JSON', 'Protobuf'] as const;
export type Way = readonly [protocol: (typeof PROTOCOLS)[number], codec: (typeof CODECS)[number]];
export const WAYS = PROTOCOLS.flatMap((protocol) => CODECS.map((codec): Way => [protocol, codec]));

/** The addresses of a server's listeners. */
export type Addresses = Readonly<Record<'tcp' | 'http' | 'grpc', string>>;

/** Serves on every protocol, with default options. */
export async function listenOnAll(server: RpcServer): Promise<Addresses & AsyncDisposable> {
  const listen = { host: '127.0.0.1', port: 0 };
  const transport = await openTcpTransport({ id: 'server', cluster: 'test', listen, log() {} });
  server.listen(transport);
  const web = createServer(fetchListener(httpHandler(server))).listen({ ...listen, backlog: 4096 });
  web.keepAliveTimeout = 0; // or a busy client may reuse an idle connection just as the server closes it
  await once(web, 'listening');
  const grpc = await openGrpcServer(server, { listen });
  return {
    tcp: transport.address!,
    http: `http://127.0.0.1:${(web.address() as AddressInfo).port}`,
    grpc: grpc.address,
    async [Symbol.asyncDispose]() {
      web.close().closeAllConnections();
      await Promise.all([transport.close(), grpc.close()]);
    },
  };
}

type Send = (path: string | URL | Request, init?: RequestInit) => Promise<Response>;

/** A client that returns whatever the server sends. */
export interface Caller extends AsyncDisposable {
  /** Calls a method with one input or item, and resolves with all outputs. */
  call(kind: Kind, input: unknown, signal?: AbortSignal): Promise<unknown[]>;
  readonly methods: Readonly<Record<Kind, (input: unknown, options?: object) => unknown>>;
}

/** Connects to a server. @param service - the service, without schemas */
export async function connect([protocol, codec]: Way, to: Addresses, service: ServiceDefinition): Promise<Caller> {
  const codecs = { MessagePack: [], JSON: [jsonCodec()], Protobuf: [protobufCodec(root)] }[codec];
  const options = { codecs, timeoutMs: 120_000 };
  const send: Send = (path, init) => fetch(to.http + (path as string), init);
  const stack = new AsyncDisposableStack();
  let client: ServiceClient<Methods>;
  if (protocol === 'a transport') {
    const transport = stack.use(await openTcpTransport({ cluster: 'test', listen: null, log() {} }));
    const rpc = stack.use(rpcClient({ transport, servers: { server: to.tcp }, maxAttempts: 1, ...options }));
    await rpc.ready();
    client = rpc.service(service);
  } else if (protocol === 'gRPC') {
    client = stack.use(grpcClient({ servers: [to.grpc], maxAttempts: 1, ...options })).service(service);
  } else if (protocol === 'plain HTTP') {
    const type = codec === 'MessagePack' ? 'application/msgpack' : 'application/json';
    client = httpClient({ fetch: send, type, ...options }).service(service);
  } else client = connectClient(send, service, codecs[0]);
  const methods = client as unknown as Caller['methods'];
  return {
    methods,
    async call(kind, input, signal) {
      const result = methods[kind](streamsInput(KINDS[kind]) ? [input] : input, { signal });
      return kind === 'one' || kind === 'up' ? [await result] : Array.fromAsync(result as AsyncIterable<unknown>);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

/** The library has no Connect client. This one sends all its items at once. */
function connectClient(send: Send, service: ServiceDefinition, codec?: CallCodec): ServiceClient<Methods> {
  const name = codec === undefined ? 'msgpack' : codec.type === 'application/json' ? 'json' : 'proto';
  return serviceClient(service, {
    middleware: [],
    timeoutMs: Infinity,
    async send(input, { method, stream, reader, signal = null }) {
      const path = `${service.name}/${method}`;
      const codecs: MethodCodecs = codec?.of(service.name, method) ?? { input: messagePack, output: messagePack };
      const messages = (streamsInput(stream) ? (input as unknown[]) : [input]).map((item) =>
        encodeMessage(codecs, 'input', item),
      );
      const isUnary = stream === 'none';
      const response = await send(`/${path}`, {
        method: 'POST',
        signal,
        body: Buffer.concat(isUnary ? messages : messages.map((bytes) => envelope(0, bytes))),
        headers: { 'connect-protocol-version': '1', 'content-type': `application/${isUnary ? '' : 'connect+'}${name}` },
      });
      const fail = ({ code, message, details }: ConnectError): never => {
        const decoded = details.map(({ type, value }) => ({ type, value: Buffer.from(value, 'base64') }));
        throw errorOfStatus({ code: STATUSES.findIndex(([known]) => known === code), message, details: decoded }, path);
      };
      if (!response.ok) fail((await response.json()) as ConnectError);
      if (isUnary) return codecs.output.decode(await response.bytes());
      async function* items(): AsyncGenerator<unknown> {
        const envelopes = new EnvelopeReader(Infinity, '');
        for await (const chunk of response.body!) {
          const found: Envelope[] = [];
          envelopes.push(chunk, (one) => found.push(one));
          for (const { flags, bytes } of found) {
            if (flags === 0) yield codecs.output.decode(bytes);
            else {
              const { error } = json.decode(bytes) as { readonly error?: ConnectError };
              if (error !== undefined) fail(error);
            }
          }
        }
      }
      return reader === undefined ? (await Array.fromAsync(items()))[0] : reader.onItems(items());
    },
  });
}
