/** The reverse proxy's handling of requests that offer a protocol upgrade, such as a WebSocket. */
import { ServerResponse, STATUS_CODES, type IncomingMessage, type InformationEvent } from 'node:http';
import type { Socket } from 'node:net';
import { Writable, type Duplex } from 'node:stream';
import { ABORTED } from '../../../balancer/layers/attempts.ts';
import { MalformedError } from '../../../core/errors.ts';
import { isBodylessGet } from './declined-upgrade.ts';
import { Exchange } from './exchange.ts';
import { addField } from './fields.ts';
import { KEEP_ALIVE_MS } from './keep-alive.ts';
import type { ProxyHost } from './proxy-host.ts';
import { formatHead, type ResponseHead } from './response-head.ts';

/** The maximum bytes buffered from a client before the server accepts the upgrade. Few clients send any. */
const MAX_EARLY_BYTES = 65_536;

const ONLY_GET =
  'only a GET without a body can be upgraded; set shouldUpgradeCallback on the server to forward other requests without an upgrade';

/** Creates a `ServerResponse` for an upgrade request, since Node.js provides none. The connection closes after it. */
function createResponse(request: IncomingMessage, socket: Duplex): ServerResponse {
  const response = new ServerResponse(request);
  // Write through a wrapper stream. `assignSocket` throws if the real socket already has a response, which can happen
  // with pipelining or in a framework.
  const output = new Writable({
    writev: (writes, done) => void socket.write(Buffer.concat(writes.map(({ chunk }) => chunk as Buffer)), done),
  });
  output.on('drain', () => response.emit('drain')).on('error', () => socket.destroy());
  response.shouldKeepAlive = false;
  response.assignSocket(output as Socket);
  return response.on('finish', () => socket.end(() => socket.destroy()));
}

/**
 * An exchange that offers an upgrade. If the server accepts, bytes are piped both ways, and the request stays in flight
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
    this.lease!.markAsTunnel();
    // An idle tunnel has no timeout, so only TCP keep-alive finds a peer that has vanished.
    for (const socket of [this.#socket as Partial<Socket>, server]) socket.setKeepAlive?.(true, KEEP_ALIVE_MS);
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
