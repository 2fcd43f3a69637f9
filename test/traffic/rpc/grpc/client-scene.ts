import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http2';
import type { ServerHttp2Session, ServerHttp2Stream, ServerOptions } from 'node:http2';
import { createServer as createTcpServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { defineService, jsonCodec, method, type } from '../../../../src/entries/rpc.ts';
import { grpcClient, type GrpcClientOptions } from '../../../../src/entries/rpc/grpc.ts';
import { EnvelopeReader } from '../../../../src/traffic/rpc/envelopes.ts';
import { frame } from './scene.ts';

const any = { input: type<unknown>(), output: type<unknown>() };

/** A method of each kind. */
export const kinds = defineService('kinds', {
  write: method(any),
  read: method({ ...any, idempotent: true }),
  upload: method({ ...any, stream: 'client' }),
  download: method({ ...any, stream: 'server', idempotent: true }),
  chat: method({ ...any, stream: 'both' }),
});

/** Creates a client that is closed after the test, with timeouts long enough for a busy machine. */
export function clientOf(servers: GrpcClientOptions['servers'], options: Partial<GrpcClientOptions> = {}) {
  const errors: unknown[] = [];
  const onError = (error: unknown) => void errors.push(error);
  const client = grpcClient({ servers, onError, timeoutMs: 60_000, connectTimeoutMs: 60_000, ...options });
  onTestFinished(() => client.close());
  return { client, errors, ...client.service(kinds) };
}

async function listening(server: Server): Promise<string> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** @param count - the number of earlier calls */
export type RawStreamHandler = (stream: ServerHttp2Stream, count: number) => unknown;

/** Starts a raw HTTP/2 server, and a JSON client connected to it. */
export async function serveRawHttp2(
  answer: RawStreamHandler,
  options: Partial<GrpcClientOptions> = {},
  serverOptions: ServerOptions = {},
) {
  const [heads, streams, sessions] = [
    [] as IncomingHttpHeaders[],
    [] as ServerHttp2Stream[],
    [] as ServerHttp2Session[],
  ];
  const server = createServer(serverOptions).on('session', (session) => sessions.push(session.on('error', () => {})));
  server.on('stream', (stream: ServerHttp2Stream, head) => {
    heads.push(head);
    void answer(stream, streams.push(stream.on('error', () => {})) - 1);
  });
  onTestFinished(() => sessions.forEach((session) => session.destroy()));
  const address = await listening(server);
  return { address, heads, streams, sessions, ...clientOf([address], { codecs: [jsonCodec()], ...options }) };
}

/** Starts a raw TCP server. */
export async function serveRawTcp(onSocket: (socket: Socket) => unknown = () => {}) {
  const sockets: Socket[] = [];
  onTestFinished(() => sockets.forEach((socket) => socket.destroy()));
  const server = createTcpServer((socket) => (sockets.push(socket.on('error', () => {})), void onSocket(socket)));
  return { address: await listening(server), sockets };
}

export const HEAD = { ':status': 200, 'content-type': 'application/grpc+json' };
export const OK = { 'grpc-status': '0' };

/** Sends a whole answer. */
export function reply(
  stream: ServerHttp2Stream,
  body: readonly Uint8Array[],
  trailers: OutgoingHttpHeaders = OK,
  head = {},
): void {
  if (!stream.headersSent) stream.respond({ ...HEAD, ...head }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers(trailers)).end(Buffer.concat(body));
}

/** Responds with the list of received messages. */
export function echo(stream: ServerHttp2Stream): void {
  const [reader, values] = [new EnvelopeReader(2 ** 30, ''), [] as unknown[]];
  stream.on('data', (chunk: Buffer) =>
    reader.push(chunk, ({ bytes }) => values.push(JSON.parse(Buffer.from(bytes).toString()))),
  );
  stream.on('end', () => stream.closed || reply(stream, [frame(values)]));
}

/** Builds an HTTP/2 frame. */
export function rawFrame(type: number, flags: number, id: number, payload: Uint8Array = Buffer.alloc(0)): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, 0]);
  head.writeUIntBE(payload.length, 0, 3);
  head.writeUInt32BE(id, 5);
  return Buffer.concat([head, payload]);
}

/** Calls `onFrame` with the type, stream id and flags of each frame that a client sends. */
export function readFrames(socket: Socket, onFrame: (type: number, id: number, flags: number) => unknown): void {
  let [bytes, at] = [Buffer.alloc(0), 24]; // skips the connection preface
  socket.on('data', (chunk: Buffer) => {
    bytes = Buffer.concat([bytes, chunk]);
    for (let end; at + 9 <= bytes.length && (end = at + 9 + bytes.readUIntBE(at, 3)) <= bytes.length; at = end) {
      onFrame(bytes[at + 3]!, bytes.readUInt32BE(at + 5), bytes[at + 4]!);
    }
  });
}

/** The items of a stream, and the error that ended it. */
export async function drain<Item>(stream: AsyncIterable<Item>): Promise<{ items: Item[]; error?: unknown }> {
  const items: Item[] = [];
  try {
    for await (const item of stream) items.push(item);
    return { items };
  } catch (error) {
    return { items, error };
  }
}

/** Resolves with the call's error, or with `{ output }` if it succeeds. */
export const failureOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    (output) => ({ output }),
    (error: unknown) => error,
  );

/** Yields the items, and then hangs forever. */
export async function* yieldThenHang<Item>(...items: Item[]): AsyncGenerator<Item> {
  yield* items;
  await new Promise(() => {});
}
