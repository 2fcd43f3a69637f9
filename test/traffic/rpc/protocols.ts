/** Serves one service on each of the four protocols, behind one client interface. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { fetchListener } from '../../../src/entries/http/node.ts';
import { jsonCodec, rpcClient, type RpcServer, type ServiceClient } from '../../../src/entries/rpc.ts';
import { grpcClient, openGrpcServer } from '../../../src/entries/rpc/grpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { serviceClient } from '../../../src/traffic/rpc/service-client.ts';
import { envelope } from '../../../src/traffic/rpc/envelopes.ts';
import { echo, refusalOf, streamOf } from './connect/scene.ts';

export interface Limits {
  readonly maxCalls?: number;
  readonly maxBytes?: number;
}

export interface Connected {
  readonly client: ServiceClient<typeof echo.methods>;
  /** The headers of the last response. */
  readonly headers: () => Record<string, string | undefined>;
}

const listen = { host: '127.0.0.1', port: 0 };

async function transport(server: RpcServer, { maxCalls = 2048, maxBytes = 8 << 20 }: Limits): Promise<Connected> {
  const served = await openTcpTransport({ id: 'server', cluster: 'test', listen, maxFrameBytes: maxBytes });
  const calling = await openTcpTransport({ cluster: 'test', listen: null, maxFrameBytes: maxBytes });
  server.listen(served, { maxCalls: Math.floor((4 * maxCalls) / 3) }); // one peer may use three quarters
  const client = rpcClient({ transport: calling, servers: { server: served.address! }, maxAttempts: 1 });
  onTestFinished(async () => void (await Promise.all([client.close(), calling.close(), served.close()])));
  return { client: client.service(echo), headers: () => ({}) };
}

async function grpc(server: RpcServer, { maxCalls = 2048, maxBytes = 8 << 20 }: Limits): Promise<Connected> {
  const served = await openGrpcServer(server, { listen, maxCalls, maxMessageBytes: maxBytes });
  const client = grpcClient({ servers: [served.address], codecs: [jsonCodec()], maxAttempts: 1 });
  onTestFinished(() => client.close().then(() => served.close()));
  let headers = {};
  const onMetadata = (metadata: object, part: string) => void (part === 'headers' && (headers = metadata));
  const methods = client.service(echo);
  return {
    client: {
      ...methods,
      one: (input, options) => methods.one(input, { ...options, onMetadata }),
      down: (input, options) => methods.down(input, { ...options, onMetadata }),
    },
    headers: () => headers,
  };
}

async function serveHttp(server: RpcServer, { maxCalls = 2048, maxBytes = 8 << 20 }: Limits) {
  const handler = httpHandler(server, { maxCalls, maxBodyBytes: maxBytes });
  const web = createServer(fetchListener(handler)).listen(listen);
  await once(web, 'listening');
  onTestFinished(() => web.close().closeAllConnections());
  let last = new Headers();
  return {
    async fetch(this: void, path: string | URL | Request, init?: RequestInit) {
      const response = await fetch(`http://127.0.0.1:${(web.address() as AddressInfo).port}${path as string}`, init);
      last = response.headers;
      return response;
    },
    headers: () => ({ ...Object.fromEntries(last), 'set-cookie': last.getSetCookie().join() }),
  };
}

async function http(server: RpcServer, limits: Limits): Promise<Connected> {
  const { fetch, headers } = await serveHttp(server, limits);
  return { client: httpClient({ fetch }).service(echo), headers };
}

/** The library has no Connect client. This one sends unary calls, and reads whole server streams. */
async function connect(server: RpcServer, limits: Limits): Promise<Connected> {
  const { fetch, headers } = await serveHttp(server, limits);
  const client = serviceClient(echo, {
    middleware: [],
    timeoutMs: Infinity,
    async send(input, { method, metadata, timeoutMs, signal = null, reader }) {
      const bytes = Buffer.from(JSON.stringify(input ?? null));
      const response = await fetch(`/echo/${method}`, {
        method: 'POST',
        signal,
        body: (reader ? envelope(0, bytes) : bytes) as BodyInit,
        headers: {
          ...metadata,
          'connect-protocol-version': '1',
          'content-type': reader ? 'application/connect+json' : 'application/json',
          ...(timeoutMs < Infinity && { 'connect-timeout-ms': String(timeoutMs) }),
        },
      });
      if (!response.ok) throw (await refusalOf(response)).own;
      if (reader === undefined) return response.json();
      const { items, own } = await streamOf(response);
      reader.onItems(items as never);
      if (own !== undefined) throw own;
    },
  });
  return { client, headers };
}

export const protocols = { transport, grpc, http, connect };
