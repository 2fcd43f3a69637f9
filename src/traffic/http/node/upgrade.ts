/**
 * The reverse proxy's handling of protocol upgrades. The base class `ProxiedRequest` picks servers and retries. Its
 * `call` is the current request to the upstream server, and its `host` is the state that the whole proxy shares.
 */
import { STATUS_CODES, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { MalformedError } from '../../../base/core/errors.js';
import { ABORTED } from '../../balancer/layers/attempts.js';
import { formatHead, type ResponseHead } from './response-head.js';
import type { UpstreamCall } from './upstream-call.js';
import type { ProxyFailure } from './error-page.js';
import { addField, type HeaderFields } from './fields.js';
import { ProxiedRequest } from './proxied-request.js';
import type { ProxyHost } from './proxy-host.js';
import { bodyFramingOf } from './request.js';

/** The maximum bytes buffered from a client before the server accepts the upgrade. Few clients send any. */
const MAX_EARLY_BYTES = 65_536;

const ONLY_GET =
  'only a GET without a body can be upgraded; set shouldUpgradeCallback on the server to forward other requests without an upgrade';

/**
 * Proxies a protocol upgrade, such as a WebSocket. Once the server accepts, bytes are piped both ways, and the server
 * counts as busy until one side disconnects.
 */
export class Upgrade extends ProxiedRequest {
  protected isAnswered = false;
  readonly #socket: Duplex;
  /** Bytes received before the upgrade. They must be read, or the proxy would not notice a client disconnect. */
  readonly #earlyChunks: Buffer[];
  #earlyBytes = 0;
  /** Whether one side has finished sending, so that the proxy is only waiting for the connection to close. */
  #isHalfClosed = false;

  constructor(request: IncomingMessage, socket: Duplex, initialData: Buffer, host: ProxyHost) {
    super(request, host);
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
    this.abandon(this.isAnswered ? this.result : ABORTED);
    this.host.untrack(this);
  }

  protected get isClientSlow(): boolean {
    return this.#isHalfClosed || this.call!.isPaused;
  }

  protected prepare(): void {
    if (this.#socket.destroyed) return this.#onClose();
    if (this.method !== 'GET' || (bodyFramingOf(this.request) ?? 0) !== 0) throw new MalformedError(ONLY_GET);
    const { upgrade = '' } = this.headers;
    if (/\bh2c\b/i.test(upgrade)) return; // Forward without the upgrade: an h2c tunnel would bypass the proxy's checks.
    const fields = ['connection', 'upgrade'];
    addField(fields, 'upgrade', upgrade, 'request.headers');
    this.hopFields = fields;
  }

  onReady({ outgoing }: UpstreamCall): void {
    outgoing.end();
  }

  onUpgrade(head: ResponseHead, response: IncomingMessage, server: Socket, initialData: Buffer): void {
    server.on('error', (error) => this.isEnded || this.drop(error));
    if (!this.#writeHead(head, response, ['Connection', 'Upgrade', 'Upgrade', response.headers.upgrade ?? ''])) return;
    const client = this.#socket.off('data', this.#bufferEarlyData).off('end', this.#destroyClient);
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

  /** The server declined the upgrade. Forwards its response, and then closes both connections. */
  onAnswer(head: ResponseHead, response: IncomingMessage): void {
    if (this.retryIfNeeded(head)) return;
    const length = head.length === undefined ? [] : ['Content-Length', head.length];
    if (!this.#writeHead(head, response, [...length, 'Connection', 'close'])) return;
    this.#discardClientData();
    this.call!.pipeBody(this.#socket);
  }

  onEnd(lastChunk: Buffer | null): void {
    this.call!.abandon();
    this.#socket.end(lastChunk ?? undefined);
    this.#startCloseTimeout();
  }

  /** Writes the response head to the client. Returns `false` if the request failed instead. */
  #writeHead(head: ResponseHead, response: IncomingMessage, hopFields: HeaderFields): boolean {
    try {
      this.changeFields(head, response);
    } catch (error) {
      this.fail(ABORTED, error, { status: 502, error });
      return false;
    }
    const { status, message, fields } = head;
    this.deadline = Infinity;
    this.isAnswered = true;
    this.#socket.write(
      formatHead(status, message || (STATUS_CODES[status] ?? ''), [...fields, ...hopFields]),
      'latin1',
    );
    return true;
  }

  protected refuse(failure: ProxyFailure): void {
    const { headers, body } = this.host.pageFor(failure, this.request);
    const fields = [...Object.entries(headers).flat(), 'Connection', 'close'];
    this.#discardClientData();
    this.#socket.end(formatHead(failure.status, STATUS_CODES[failure.status]!, fields) + body);
    this.isAnswered = true;
    this.#startCloseTimeout();
    this.host.reportRefusal(failure, this.request);
  }

  /** Discards further bytes from the client. */
  #discardClientData(): void {
    this.#socket.off('data', this.#bufferEarlyData).resume();
  }

  protected abortClient(): void {
    this.#socket.destroy();
  }
}
