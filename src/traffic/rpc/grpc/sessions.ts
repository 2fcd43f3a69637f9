import { createServer, Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import type { IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream, SessionOptions, Settings } from 'node:http2';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { systemRandom } from '../../../core/system.ts';
import { after } from '../../../core/waiting/index.ts';
import { namesIn } from '../../../transport/tcp/certificate.ts';
import { remoteAddressOf } from '../../http/node-requests.ts';
import { MAX_CALLS } from '../call-limit.ts';
import { codecTypeOf } from './fields.ts';
import { keepAlive, TCP_KEEP_ALIVE_MS, type KeepAliveOptions } from './keep-alive.ts';

/** Options of {@link Http2Sessions}. */
export interface Http2SessionsOptions {
  readonly keepAlive: KeepAliveOptions;
  readonly maxAgeMs: number;
  /** Handles a gRPC call. @param from - the caller's identity */
  readonly onCall: (
    stream: ServerHttp2Stream,
    fields: IncomingHttpHeaders,
    from: string,
    remoteAddress?: string,
  ) => void;
  /** Handles non-gRPC requests. */
  readonly onRequest: (request: Http2ServerRequest, response: Http2ServerResponse) => void;
}

/** The HTTP/2 flow control window of a connection. The default of 64 KiB limits throughput on high-latency links. */
export const CONNECTION_WINDOW = 8 << 20;

/** The HTTP/2 session options that servers and clients share, merged with one side's settings. */
export function sessionOptions(settings: Settings): SessionOptions {
  return {
    // Effectively unlimited (the unit is MB). Node.js keeps counting the memory of reset streams, so we enforce our own
    // limit instead.
    maxSessionMemory: 2 ** 32 - 1,
    maxHeaderListPairs: 4096, // more than fit in 8 KiB of metadata
    settings: { initialWindowSize: 256 << 10, ...settings },
  };
}

/** The limit on concurrent HTTP/2 streams per connection, for both kinds of calls. Clients queue any more. */
const MAX_STREAMS = 2 * MAX_CALLS;

/** The burst and per-second rate of cancellations above which a client is disconnected. */
const RESET_LIMITS = { streamResetBurst: 10 * MAX_CALLS, streamResetRate: MAX_CALLS };

/** A server's HTTP/2 connections. */
export class Http2Sessions {
  readonly #options: Http2SessionsOptions;
  readonly #open = new Set<ServerHttp2Session>();
  readonly #server = createServer({ ...sessionOptions({ maxConcurrentStreams: MAX_STREAMS }), ...RESET_LIMITS });
  #isDraining = false;

  constructor(options: Http2SessionsOptions) {
    this.#options = options;
    this.#server.on('session', (session) => this.#add(session));
  }

  /** Serves HTTP/2 on a connection. */
  serve(socket: Socket): void {
    // Disable half-open sockets, as `node:http2` does. Otherwise the session would not notice that its peer has closed.
    socket.allowHalfOpen = false;
    this.#server.emit('connection', socket.setKeepAlive(true, TCP_KEEP_ALIVE_MS));
  }

  /**
   * Sends each client a GOAWAY with the last accepted stream, so that the client retries later calls elsewhere. Each
   * connection closes after its last call. Unlike grpc-go, this sends no advance GOAWAY as a warning, because Node.js
   * ignores all new streams after any GOAWAY.
   */
  drain(): void {
    this.#isDraining = true;
    for (const session of this.#open) session.close();
  }

  #add(session: ServerHttp2Session): void {
    const { onCall, onRequest } = this.#options;
    const from = peerNameOf(session.socket);
    const remoteAddress = remoteAddressOf(session.socket);
    this.#open.add(session.once('close', () => this.#open.delete(session)));
    session.on('error', () => {}); // the session's calls are cancelled anyway
    session.on('stream', (stream, fields, _flags, raw?: string[]) => {
      stream.on('error', () => {}); // the stream closes after an error anyway
      if (fields[':method'] === 'POST' && codecTypeOf(fields['content-type']) !== undefined)
        onCall(stream, fields, from, remoteAddress);
      else onRequest(new Http2ServerRequest(stream, fields, {}, raw ?? []), new Http2ServerResponse(stream));
    });
    session.setLocalWindowSize(CONNECTION_WINDOW);
    keepAlive(session, this.#options.keepAlive);
    const ageMs = this.#options.maxAgeMs * (0.9 + 0.2 * systemRandom()); // so that clients do not all reconnect at once
    const cancel = after(this.#options.keepAlive.clock, ageMs, () => session.close());
    session.once('close', cancel);
    if (this.#isDraining) session.close();
  }
}

function peerNameOf(socket: Socket): string {
  const certificate = socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined;
  const { ids = [], hosts = [] } = certificate === undefined ? {} : namesIn(certificate);
  return ids[0] ?? hosts[0] ?? 'grpc';
}
