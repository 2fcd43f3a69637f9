/** The reverse proxy's handling of requests that offer a protocol upgrade, such as a WebSocket. */
import { ServerResponse, STATUS_CODES, type IncomingMessage, type InformationEvent } from 'node:http';
import type { Server, Socket } from 'node:net';
import { Writable, type Duplex } from 'node:stream';
import { Server as TlsServer } from 'node:tls';
import { MalformedError } from '../../../base/core/errors.js';
import { ABORTED } from '../../balancer/layers/attempts.js';
import { awaitsContinue, formatHead, type ResponseHead } from './response-head.js';
import { Exchange } from './exchange.js';
import { addField, filterFields, formatFields } from './fields.js';
import type { ProxyHost } from './proxy-host.js';

/** The maximum bytes buffered from a client before the server accepts the upgrade. Few clients send any. */
const MAX_EARLY_BYTES = 65_536;

const ONLY_GET =
  'only a GET without a body can be upgraded; set shouldUpgradeCallback on the server to forward other requests without an upgrade';

/** From this version on, Node.js parses the body of a request with an offer, instead of leaving it on the socket. */
const PARSES_BODY_SINCE = 26;

function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) !== 0;
}

function isBodylessGet(request: IncomingMessage): boolean {
  return request.method === 'GET' && !hasBody(request);
}

/**
 * Gives a request that cannot be upgraded back to its HTTP server, which handles it without the offer. Returns
 * whether it did. Forwarding it directly would let any client send a POST past the application's middleware.
 */
export function returnToServer(request: IncomingMessage, socket: Duplex, initialData: Buffer): boolean {
  if (isBodylessGet(request) || request.method === 'CONNECT' || !socket.readable) return false;
  // There is no public API for a socket's server, or for an earlier response that still occupies the socket.
  const { server, _httpMessage: earlierResponse } = request.socket as { server?: Server; _httpMessage?: unknown };
  if (!server?.listenerCount('request') || earlierResponse) return false;
  if (hasBody(request) && parseInt(process.versions.node, 10) >= PARSES_BODY_SINCE)
    emitRequest(server, request, socket);
  else parseAgain(server, request, socket, initialData);
  return true;
}

function parseAgain(server: Server, request: IncomingMessage, socket: Duplex, initialData: Buffer): void {
  const { method, url, httpVersion, rawHeaders } = request;
  // Close afterwards, so that the server's connection listeners do not run again for each further offer.
  const fields = ['Connection', 'close', ...filterFields(rawHeaders, (name) => name !== 'upgrade')];
  const head = Buffer.from(`${method} ${url} HTTP/${httpVersion}\r\n${formatFields(fields)}`, 'latin1');
  socket.unshift(Buffer.concat([head, initialData]));
  server.emit(server instanceof TlsServer ? 'secureConnection' : 'connection', socket);
  socket.resume();
}

/**
 * Passes a request whose body Node.js parses to the server's listeners. The connection closes after the response.
 *
 * @param stream - the socket, or a wrapper if the body was incomplete. Reading the wrapper would discard the body
 */
function emitRequest(server: Server, request: IncomingMessage, stream: Duplex): void {
  const { socket, headers } = request;
  delete headers.upgrade;
  Object.assign(request, { upgrade: false }); // body parsers skip a request with this flag
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  response.on('finish', () => socket.destroySoon());
  stream.on('error', () => socket.destroy());
  socket.on('drain', () => response.emit('drain')).on('end', () => socket.destroySoon());
  socket.on('close', () => response.writableFinished || request.destroy());
  if (request.complete) socket.resume(); // to notice a disconnect
  if (awaitsContinue(response)) {
    if (server.emit('checkContinue', request, response)) return;
    response.writeContinue();
  }
  server.emit('request', request, response);
}

/** Creates the response that Node.js omits for an upgrade offer. The connection closes after it. */
function createResponse(request: IncomingMessage, socket: Duplex): ServerResponse {
  const response = new ServerResponse(request);
  // `assignSocket` would throw for the socket itself if it has a response already, from pipelining or a framework.
  const output = new Writable({
    writev: (writes, done) => void socket.write(Buffer.concat(writes.map(({ chunk }) => chunk as Buffer)), done),
  });
  output.on('drain', () => response.emit('drain')).on('error', () => socket.destroy());
  response.shouldKeepAlive = false;
  response.assignSocket(output as Socket);
  return response.on('finish', () => socket.end(() => socket.destroy()));
}

/**
 * An exchange that offers an upgrade. If the server accepts, bytes are piped both ways, and the server counts as busy
 * until one side disconnects. `Exchange` handles every other response.
 */
export class Upgrade extends Exchange {
  readonly #socket: Duplex;
  /** Bytes received before the upgrade. They must be read, or the proxy would not notice a client disconnect. */
  readonly #earlyChunks: Buffer[];
  #earlyBytes = 0;
  #isTunnel = false;
  /** Whether one side has finished sending, so that the proxy is only waiting for the connection to close. */
  #isHalfClosed = false;

  constructor(request: IncomingMessage, socket: Duplex, initialData: Buffer, host: ProxyHost) {
    super(request, createResponse(request, socket), host);
    this.#socket = socket;
    this.#earlyChunks = [initialData];
    socket.on('data', this.#bufferEarlyData).on('end', this.#destroyClient);
    socket.on('error', this.#destroyClient).on('close', () => this.#onClose());
  }

  readonly #bufferEarlyData = (data: Buffer): void => {
    this.#earlyChunks.push(data);
    this.#earlyBytes += data.length;
    if (this.#earlyBytes >= MAX_EARLY_BYTES) this.#socket.pause();
  };

  readonly #destroyClient = (): void => {
    this.#socket.destroy();
  };

  #onClose(): void {
    this.abandon(this.#isTunnel ? this.result : ABORTED);
    this.deadline = Infinity;
    this.host.untrack(this);
  }

  protected override get isAnswered(): boolean {
    return this.#isTunnel || super.isAnswered;
  }

  protected override get isClientSlow(): boolean {
    return this.#isHalfClosed || super.isClientSlow;
  }

  protected override prepare(): void {
    if (this.#socket.destroyed) return this.#onClose();
    if (!isBodylessGet(this.request)) throw new MalformedError(ONLY_GET);
    const { upgrade = '' } = this.headers;
    if (/\bh2c\b/i.test(upgrade)) return; // Forward without the upgrade: an h2c tunnel would bypass the proxy's checks.
    const fields = ['connection', 'upgrade'];
    addField(fields, 'upgrade', upgrade, 'request.headers');
    this.hopFields = fields;
  }

  /** Drops interim responses during a handshake, because WebSocket clients may take them for a refusal. */
  override onInformation(information: InformationEvent): void {
    if (!this.hopFields.includes('upgrade')) super.onInformation(information);
  }

  onUpgrade(head: ResponseHead, response: IncomingMessage, server: Socket, initialData: Buffer): void {
    server.on('error', (error) => this.isEnded || this.drop(error));
    try {
      this.changeFields(head, response);
    } catch (error) {
      return this.fail(ABORTED, error, { status: 502, error });
    }
    this.deadline = Infinity;
    this.#isTunnel = true;
    this.host.trackAsTunnel(this);
    const fields = [...head.fields, 'Connection', 'Upgrade', 'Upgrade', response.headers.upgrade ?? ''];
    const client = this.#socket.off('data', this.#bufferEarlyData).off('end', this.#destroyClient);
    client.write(formatHead(head.status, head.message || STATUS_CODES[101]!, fields), 'latin1');
    client.write(initialData);
    for (const data of this.#earlyChunks.splice(0)) server.write(data);
    client.pipe(server).pipe(client);
    client.on('end', () => {
      // The client has finished sending. Start a timeout, because some servers never close their side.
      this.#startCloseTimeout();
      server.on('data', () => this.onProgress());
    });
    server.on('close', () => (server.readableEnded ? this.#onServerClose() : client.destroy()));
  }

  #onServerClose(): void {
    const client = this.#socket;
    if (client.destroyed || client.writableFinished) return void client.destroy();
    this.#startCloseTimeout();
    client.on('finish', this.#destroyClient).resume();
  }

  #startCloseTimeout(): void {
    this.#isHalfClosed = true;
    this.onProgress();
  }

  /** The request stays in flight until its socket closes, because the HTTP server no longer manages that socket. */
  protected override releaseClient(): void {
    if (this.#isTunnel || this.#socket.destroyed) return;
    this.#socket.off('data', this.#bufferEarlyData).resume();
    this.#startCloseTimeout();
  }

  protected override abortClient(error: unknown): void {
    super.abortClient(error);
    this.#socket.destroy();
  }
}
