import { createServer, type Server } from 'node:http';
import { createServer as createSecureServer, Server as SecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { formatAddress } from '../../../core/address.ts';
import { ClosedError, InvalidOptionError, TimeoutError } from '../../../core/errors.ts';
import { pickOptions } from '../../../core/options.ts';
import { type Report, type ReportOptions, Reporter } from '../../../core/report.ts';
import { onAbort, waitAtMost, Lifetime } from '../../../core/waiting/index.ts';
import { listen } from '../../../transport/tcp/address.ts';
import { fetchListener } from '../../http/node/fetch-listener.ts';
import { GracefulServer } from '../../http/node/graceful-server.ts';
import { PROTOBUF_TYPE } from '../codecs.ts';
import { markIncomingError } from '../errors.ts';
import { RpcServer } from '../server.ts';
import { GrpcServerCalls } from './calls.ts';
import { Health } from './health.ts';
import { reflectionServices } from './reflection.ts';
import { checkServerOptions, type GrpcServerOptions, type ServerSettings } from './server-options.ts';
import { Http2Sessions } from './sessions.ts';
import { shareWithHttp2 } from './shared-port.ts';
import { checkGrpcTls, type GrpcTlsOptions } from './tls.ts';

/** The state and counts of a {@link GrpcServer}. */
export interface GrpcServerStatus {
  /** The state of the server: `open`, then `closing` once `close` is called, and finally `closed`. */
  readonly state: 'open' | 'closing' | 'closed';
  /** The number of open connections, including idle ones. */
  readonly connections: number;
  /** The number of open calls. */
  readonly calls: number;
}

/** Connections beyond this limit are closed immediately. */
const MAX_CONNECTIONS = 50_000;

/** Extra time at shutdown for the status of aborted calls to reach their clients. */
const STATUS_FLUSH_MS = 250;

/** A listening gRPC server. Create one with {@link openGrpcServer}. */
export class GrpcServer implements AsyncDisposable {
  /** The readiness check that `inspect` uses: `/readyz` fails once the server starts to close. */
  readonly checks: {
    /** @throws ClosedError once `close` was called */
    readonly ready: () => void;
  };

  readonly #server: RpcServer;
  readonly #settings: ServerSettings;
  readonly #report: Report;
  readonly #listener: Server;
  readonly #graceful: GracefulServer;
  readonly #calls: GrpcServerCalls;
  readonly #health: Health;
  /** The RPC servers for the built-in health and reflection services. */
  readonly #builtIn: readonly RpcServer[];
  readonly #stopped = new AbortController();
  #port = 0;
  readonly #lifetime = new Lifetime('the gRPC server');

  private constructor(server: RpcServer, options: GrpcServerOptions) {
    const { clock } = (this.#server = server);
    const { tls, http = notGrpc, delayMs, timeoutMs, ...settings } = (this.#settings = checkServerOptions(options));
    const reporting: ReportOptions = pickOptions(options, 'onError log');
    const onRequest = fetchListener(http, reporting);
    this.#report = new Reporter(options).failures('the gRPC server has a problem');
    this.#calls = new GrpcServerCalls({ ...this.#settings, callMemory: server.memory }, clock, this.#report);
    this.#health = new Health(servicesOf(server), () => !this.#lifetime.isClosed && server.status().state === 'open');
    const shared = { clock, onError: this.#report };
    const reflection = settings.reflection ? reflectionServices(server.routes) : [];
    this.#builtIn = [
      new RpcServer({ ...shared, services: [this.#health.implementation] }), // no middleware: probes have no credentials
      new RpcServer({ ...shared, services: reflection, middleware: server.middleware }),
    ];
    const sessions = new Http2Sessions({
      keepAlive: { clock, intervalMs: settings.keepAliveMs, timeoutMs: settings.keepAliveTimeoutMs },
      maxAgeMs: settings.maxConnectionAgeMs,
      onCall: (stream, fields, from, remoteAddress) =>
        this.#calls.accept(stream, fields, from, this.#serverOf(fields[':path']), remoteAddress),
      onRequest,
    });
    const secure = { ...tls, requestCert: tls?.ca !== undefined, ALPNProtocols: ['h2', 'http/1.1'] };
    this.#listener = tls === undefined ? createServer(onRequest) : createSecureServer(secure, onRequest);
    this.#listener.maxConnections = MAX_CONNECTIONS;
    shareWithHttp2(this.#listener, clock, (socket) => sessions.serve(socket));
    const closing = { delayMs, timeoutMs: timeoutMs + STATUS_FLUSH_MS };
    this.#graceful = new GracefulServer(this.#listener, { ...closing, ...reporting, clock });
    this.checks = this.#graceful.checks;
    onAbort(this.#graceful.signal, () => {
      this.#stopped.abort(markIncomingError(new ClosedError('the gRPC server', { outcome: 'unknown' })));
      this.#health.close();
      sessions.drain();
    });
  }

  /** @internal */
  static async open(server: RpcServer, options: GrpcServerOptions): Promise<GrpcServer> {
    const opened = new GrpcServer(server, options);
    const listener = opened.#listener;
    await listen(listener, opened.#settings.listen);
    opened.#port = (listener.on('error', opened.#report).address() as AddressInfo).port;
    return opened;
  }

  /** The port that the server listens on. */
  get port(): number {
    return this.#port;
  }

  /** The address that the server listens on, as `host:port`. */
  get address(): string {
    return formatAddress(this.#settings.listen.host, this.#port);
  }

  /**
   * A signal that aborts when the server stops accepting connections. End your streams then, or they are closed by
   * force after `timeoutMs`.
   */
  get signal(): AbortSignal {
    return this.#stopped.signal;
  }

  /** Returns the current state and counts. */
  status(): GrpcServerStatus {
    const { state, connections } = this.#graceful.status();
    return { state, connections, calls: this.#calls.size };
  }

  /**
   * Sets the status that the health service (`grpc.health.v1`) reports. Calls are served either way.
   *
   * @param service - a full name, such as `shop.Stock`; omit it for the whole server
   */
  setServing(isServing: boolean, service = ''): void {
    this.#health.set(service, isServing);
  }

  /** Replaces the certificates. Only new connections use them. @throws InvalidOptionError */
  setTls(tls: GrpcTlsOptions): void {
    const context = checkGrpcTls(tls, 'server');
    const hasSameClientAuth = !context.ca === !this.#settings.tls?.ca;
    if (this.#listener instanceof SecureServer && hasSameClientAuth) {
      return this.#listener.setSecureContext(context);
    }
    const allowed = 'of the same kind as when the server was opened; to turn TLS or ca on or off, open a new server';
    throw new InvalidOptionError('tls', context.ca === undefined ? 'without ca' : 'with ca', allowed);
  }

  /**
   * Shuts down gracefully: reports `NOT_SERVING` for `delayMs`, sends GOAWAY to all clients, and waits up to
   * `timeoutMs` for open calls. Close the RPC server yourself afterwards. Safe to call twice.
   */
  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  /** The same as {@link GrpcServer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { delayMs, timeoutMs } = this.#settings;
    this.#health.notify();
    const closed = this.#graceful.close();
    await waitAtMost({ clock: this.#server.clock, timeoutMs: delayMs + timeoutMs }, closed);
    const { size } = this.#calls;
    if (this.status().state !== 'closed' && size > 0)
      this.#report(new TimeoutError(`${size} of the open calls`, timeoutMs));
    this.#calls.close(new ClosedError('the gRPC server'));
    await closed;
  }

  #serverOf(path = ''): RpcServer {
    const name = path.slice(1);
    if (this.#server.routes.has(name)) return this.#server;
    return this.#builtIn.find(({ routes }) => routes.has(name)) ?? this.#server;
  }
}

/** The gRPC names of a server's services. */
function servicesOf({ routes }: RpcServer): string[] {
  return [...routes.values()].map(({ service, codecs }) => codecs.get(PROTOBUF_TYPE)?.path?.split('/')[0] ?? service);
}

function notGrpc(): Response {
  const text = 'This port serves only gRPC: POST over HTTP/2, with the content type application/grpc.\n';
  return new Response(text, { status: 415 });
}

/**
 * Serves an RPC server over gRPC, and adds the standard health and reflection services. Methods with a `.proto` file
 * support Protobuf. All methods support `application/grpc+json` and `application/grpc+msgpack`.
 *
 * Over HTTP and gRPC, messages above 64 KiB share a budget of 256 MiB in each direction. One connection can fill three
 * quarters of the space that the others leave. While another connection is waiting, the server ends a call whose
 * request has stalled for 5 s, or whose client has read nothing for a minute.
 *
 * Over TCP, the space is the connection's send queue. Stream items wait once it holds about 4 MiB, which leaves the
 * rest for calls. If a client's own queue is full, the call is retried until its deadline, and can go to another
 * server.
 *
 * The response of a unary call is already in memory when its size is known, so unread responses may take up to 1 GiB
 * before further ones wait. A flow-control window for each call (256 KiB over gRPC) is not counted: `maxCalls` bounds
 * those. Open calls and their decoded inputs may use half of the heap; further calls fail with `overloaded`.
 *
 * The descriptors of reflection are made from what `protobufjs` keeps, and differ from your files in these ways:
 *
 * - Each package is one file, such as `shop.proto`.
 * - Comments, reserved names and numbers, and custom options are left out.
 * - A `oneof` has its name in camel case.
 * - Every edition is described as 2023, with its features on fields and enums.
 *
 * The limits below also apply to the other protocols. A gRPC server's budgets are at least four times its
 * `maxMessageBytes`.
 *
 * - While 2,048 large requests are waiting, further requests that would wait fail with `overloaded`.
 * - While a large request is decompressed, it counts as the largest allowed message, up to a quarter of the budget.
 * - If a gRPC connection has a whole budget of unread responses, its unary calls wait before their handlers run.
 * - If unread responses exceed three budgets, those without progress for 5 s are dropped: over HTTP and gRPC, only once
 *   others have waited for 15 s.
 * - If they reach four budgets, or three on one connection, further large responses wait. Over TCP they fail with
 *   `reply-dropped` and the outcome `unknown`.
 * - If a whole budget of one method's responses waits, new calls of that method wait before their handlers run.
 * - If a handler changes a returned value that is still waiting, the call fails with `overloaded` and the outcome
 *   `unknown`.
 * - A stalled request ends with `overloaded`. An unread gRPC or HTTP response is reset, and reported to `onError`.
 *
 * `httpHandler` and the etcd JSON gateway cannot see connections, so they count each request as one. `httpHandler` does
 * not count responses up to 256 KiB, and its middleware sees a unary call end when the response begins.
 *
 * Over TCP, a response waits as a MessagePack copy. One that only a custom transport codec can encode fails with
 * `reply-dropped` instead.
 *
 * Reflection describes methods with a `.proto` file, `ErrorInfo`, `RetryInfo`, health and itself. With `compression`,
 * servers and clients compress messages of 256 bytes or more. Clients may ping at any rate. A stream sends its headers
 * with its first item, or at `sendHeaders(context)`. A bidirectional stream also sends them when its handler begins to
 * read, if any are set.
 *
 * The message of a status is cut at 1,500 bytes, or less beside large details. Details above 2 KiB are left out, and
 * the message says so.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` if another process listens on the address, or `address-unavailable`
 * if this process cannot listen on it
 */
export async function openGrpcServer(server: RpcServer, options: GrpcServerOptions): Promise<GrpcServer> {
  if (server.status().state !== 'open') throw new ClosedError('the RPC server');
  return GrpcServer.open(server, options);
}
