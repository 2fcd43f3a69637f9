import { once } from 'node:events';
import { connect, type ClientHttp2Session, type ClientHttp2Stream, type IncomingHttpHeaders } from 'node:http2';
import { onTestFinished } from 'vitest';
import { rpcServer, type RpcServerOptions } from '../../../../src/entries/rpc.ts';
import { openGrpcServer, type GrpcServerOptions } from '../../../../src/entries/rpc/grpc.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { envelope, EnvelopeReader } from '../../../../src/traffic/rpc/envelopes.ts';
import { parseStatus } from '../../../../src/traffic/rpc/grpc/fields.ts';
import { errorOfStatus } from '../../../../src/traffic/rpc/status.ts';
import { until } from '../../../support/until.ts';

/** A server on a free port, which is closed after the test. */
export async function serve(rpc: RpcServerOptions, options: Partial<GrpcServerOptions> = {}) {
  const errors: unknown[] = [];
  const onError = (error: unknown) => void errors.push(error);
  const server = rpcServer({ onError, ...rpc });
  const grpc = await openGrpcServer(server, { listen: { host: '127.0.0.1', port: 0 }, onError, ...options });
  onTestFinished(async () => {
    const closed = grpc.close();
    await until(() => {
      if (rpc.clock instanceof VirtualClock) rpc.clock.advance(1000); // otherwise the close timeout would never fire
      return Promise.resolve(grpc.status().state === 'closed');
    });
    await closed;
  });
  return { server, grpc, errors };
}

/** Opens a raw HTTP/2 connection, to send requests that no gRPC client would. */
export async function dial(address: string): Promise<ClientHttp2Session> {
  const session = connect(`http://${address}`, { maxSessionMemory: 1000 }).on('error', () => {});
  onTestFinished(() => session.destroy());
  await once(session, 'connect');
  return session;
}

/** A value as a message of `application/grpc+json`. */
export const frame = (value: unknown): Uint8Array => envelope(0, Buffer.from(JSON.stringify(value)));

/** Begins a call. */
export function begin(session: ClientHttp2Session, path: string, fields = {}, signal?: AbortSignal): ClientHttp2Stream {
  const head = { ':method': 'POST', ':path': `/${path}`, 'content-type': 'application/grpc+json', te: 'trailers' };
  return session.request({ ...head, ...fields }, signal && { signal }).on('error', () => {});
}

/** Collects everything that the server sends on a stream until it closes. */
export async function answerOf(stream: ClientHttp2Stream) {
  const path = String(stream.sentHeaders[':path']).slice(1);
  const [reader, messages, flags] = [new EnvelopeReader(2 ** 31, ''), [] as Buffer[], [] as number[]];
  let [headers, trailers]: (IncomingHttpHeaders | undefined)[] = [];
  stream
    .on('response', (fields) => (headers = fields))
    .on('trailers', (fields: IncomingHttpHeaders) => (trailers = fields));
  stream.on('data', (chunk: Buffer) =>
    reader.push(chunk, (found) => (messages.push(Buffer.from(found.bytes)), flags.push(found.flags))),
  );
  await new Promise((resolve) => stream.on('close', resolve));
  const status = parseStatus(trailers ?? headers ?? {});
  const error = status && status.code > 0 ? errorOfStatus(status, path) : undefined;
  return { headers, trailers, messages, flags, status: status?.code, error };
}

/** Sends bytes as the whole body of a call. */
export function send(session: ClientHttp2Session, path: string, body: Uint8Array, fields = {}) {
  return answerOf(begin(session, path, fields).end(body));
}
