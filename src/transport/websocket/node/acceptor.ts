import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, Server as SecureServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { WebSocketServer } from 'ws';
import { formatAddress } from '../../../core/address.ts';
import type { ByteStream, StreamRefusal } from '../../stream/byte-stream.ts';
import { listen } from '../../tcp/address.ts';
import { refusalByTls } from '../../tcp/certificate.ts';
import { PendingStreams, PendingStream } from '../../tcp/pending-stream.ts';
import type { CheckedTls } from '../../tcp/tls-options.ts';
import { Admission } from './admission.ts';
import { WS_OPTIONS, type Ws } from './load-ws.ts';
import type { CheckedWebSocketOptions } from './options.ts';
import { pathOf, handleUpgrades } from './shared-server.ts';
import { WsStream } from './ws-stream.ts';

/** The first byte of a TLS handshake. */
const TLS_HANDSHAKE = 0x16;

/** The answers to requests that are refused before the upgrade. */
const NOT_FOUND = 'HTTP/1.1 404 Not Found\r\nConnection: close\r\n\r\n';
const FORBIDDEN = 'HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\n';
const BAD_REQUEST = 'HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n';

/** Turns the WebSocket upgrades of an HTTP server into streams. The server is the acceptor's own, or the user's. */
export class Acceptor {
  readonly #options: CheckedWebSocketOptions;
  readonly #server: Server | SecureServer;
  readonly #ownsServer: boolean;
  readonly #upgrades: WebSocketServer;
  readonly #admission: Admission | undefined;
  /** The streams whose upgrade `ws` is handling. Keyed by socket, which is how `ws` reports a bad request. */
  readonly #upgradingStreams = new WeakMap<Duplex, PendingStream>();
  /** Stops accepting upgrades. */
  #stopAccepting: () => void = () => {};

  private constructor(
    options: CheckedWebSocketOptions,
    { WebSocketServer }: Ws,
    userServer: Server | SecureServer | null,
  ) {
    this.#options = options;
    this.#admission = options.admit && new Admission(options.admit, options.stream);
    this.#ownsServer = userServer === null;
    this.#server = userServer ?? createHttpServer(options);
    this.#upgrades = new WebSocketServer({ noServer: true, clientTracking: false, ...WS_OPTIONS });
    this.#upgrades.on('wsClientError', (error, socket) => this.#badRequest(error, socket));
  }

  /**
   * Listens on its own port, or on the user's server.
   *
   * @throws QuorateError if it cannot listen on the port
   */
  static async open(options: CheckedWebSocketOptions, ws: Ws): Promise<Acceptor | null> {
    const listenOption = options.listen;
    if (listenOption === null) return null;
    if ('server' in listenOption) return new Acceptor(options, ws, listenOption.server);
    const acceptor = new Acceptor(options, ws, null);
    await listen(acceptor.#server, listenOption, options.stream.maxConnections);
    return acceptor;
  }

  /** The URL that others dial; `null` while the user's server is not listening. */
  get address(): string | null {
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') return null;
    const scheme = this.#server instanceof SecureServer ? 'wss' : 'ws';
    return new URL(`${scheme}://${formatAddress(bound.address, bound.port)}${this.#options.path}`).href;
  }

  listen(accept: (stream: ByteStream) => void, failed: (error: Error) => void): void {
    if (this.#ownsServer) this.#listenOnOwnServer(accept, failed);
    else this.#listenOnUserServer(accept);
  }

  /** Replaces the certificates of the acceptor's own TLS server. */
  renew(tls: CheckedTls): void {
    if (this.#ownsServer) (this.#server as SecureServer).setSecureContext(tls.context);
  }

  async close(): Promise<void> {
    this.#stopAccepting();
    this.#admission?.close();
    if (this.#ownsServer) await new Promise<void>((resolve) => void this.#server.close(() => resolve()));
  }

  /** On the acceptor's own server, every connection counts toward the limits as soon as it is accepted. */
  #listenOnOwnServer(accept: (stream: ByteStream) => void, failed: (error: Error) => void): void {
    const server = this.#server;
    const pendingStreams = new PendingStreams();
    server.on('error', failed);
    server.on('connection', (socket: Socket) => accept(pendingStreams.add(socket)));
    server.on('clientError', (error: NodeJS.ErrnoException, socket: Socket) => {
      const stream = pendingStreams.take(socket);
      if (stream === null || error.code === 'ECONNRESET') socket.destroy();
      else stream.fail(error, refusalOf(error), socket);
    });
    server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      response.writeHead(426, { connection: 'close', upgrade: 'websocket' }).end();
      const refusal: StreamRefusal = { reason: 'malformed', detail: 'it asked for something other than a WebSocket' };
      pendingStreams.take(request.socket)?.fail(null, refusal, request.socket);
    });
    const upgrade = (request: IncomingMessage, _stream: Duplex, head: Buffer): void => {
      const stream = pendingStreams.take(request.socket);
      if (stream === null) request.socket.destroy();
      else this.#upgrade(stream, request, head);
    };
    server.on('upgrade', upgrade);
    this.#stopAccepting = () => server.off('upgrade', upgrade);
  }

  /** On the user's server, a connection counts toward the limits only once it requests an upgrade on this path. */
  #listenOnUserServer(accept: (stream: ByteStream) => void): void {
    this.#stopAccepting = handleUpgrades(this.#server, this.#options.path, (request, head) => {
      const stream = new PendingStream(request.socket);
      accept(stream);
      if (!request.socket.destroyed) this.#upgrade(stream, request, head);
    });
  }

  #upgrade(stream: PendingStream, request: IncomingMessage, head: Buffer): void {
    const { path, origins, keepAliveMs, tls } = this.#options;
    const { socket } = request;
    const { origin } = request.headers;
    if (hasBody(request)) {
      stream.fail(null, { reason: 'malformed', detail: 'its request has a body' }, socket, BAD_REQUEST);
    } else if (pathOf(request) !== path) {
      stream.fail(null, { reason: 'malformed', detail: 'it asked for another path' }, socket, NOT_FOUND);
    } else if (origin !== undefined && !origins.includes(origin) && !origins.includes('*')) {
      const detail = `it is a page from ${JSON.stringify(origin.slice(0, 200))}, which is not among the option origins`;
      stream.fail(null, { reason: 'origin', detail }, socket, FORBIDDEN);
    } else {
      const { remote, host } = stream;
      const requiresCertificate = tls?.clientCertificates === true;
      this.#upgradingStreams.set(socket, stream);
      this.#admission?.guard(stream, request);
      this.#upgrades.handleUpgrade(request, socket, head, (ws) =>
        stream.upgrade(new WsStream(ws, socket, { remote, host, keepAliveMs, certified: requiresCertificate })),
      );
    }
  }

  #badRequest(error: Error, socket: Duplex): void {
    const refusal: StreamRefusal = { reason: 'malformed', detail: `its request is wrong: ${error.message}` };
    this.#upgradingStreams.get(socket)?.fail(error, refusal, socket as Socket, BAD_REQUEST);
  }
}

function createHttpServer({ tls }: CheckedWebSocketOptions): Server | SecureServer {
  if (tls === null) return createServer();
  // See `TcpConnector.bind` for why `rejectUnauthorized` is off.
  return createSecureServer({ ...tls.context, requestCert: tls.clientCertificates, rejectUnauthorized: false });
}

/**
 * Whether a request has a body. An upgrade request must have none, because it would be mistaken for the first WebSocket
 * frames.
 */
function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0';
}

/** The reason for refusing a client that does not speak HTTP. */
function refusalOf(error: NodeJS.ErrnoException & { readonly rawPacket?: Buffer }): StreamRefusal {
  if (error.rawPacket?.[0] === TLS_HANDSHAKE) {
    const detail = 'it speaks TLS, and this node does not: dial ws://, or give this node the option tls';
    return { reason: 'tls', detail };
  }
  const detail = `it does not speak HTTP (${error.code ?? error.message})`;
  return refusalByTls(error) ?? { reason: 'malformed', detail };
}
