import { connect, type ClientHttp2Session, type Settings } from 'node:http2';
import { connect as connectPlain, isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect as connectSecure } from 'node:tls';
import { parseAddress } from '../../../base/core/address.js';
import type { Cancel, Clock } from '../../../base/core/clock.js';
import { ClosedError, QuorateError, TimeoutError } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import type { Report } from '../../../base/core/report.js';
import { onDeadline } from '../../../base/waiting/index.js';
import type { GrpcSettings } from './client-options.js';
import type { ClientStream } from './client-stream.js';
import { keepAlive, TCP_KEEP_ALIVE_MS } from './keep-alive.js';
import { CONNECTION_WINDOW, sessionOptions } from './sessions.js';

/** What the connections of a client share. */
export interface ConnectionOptions {
  readonly settings: GrpcSettings;
  readonly clock: Clock;
  readonly report: Report;
}

/** What a {@link Connection} carries. Each calls `remove` when it is over. */
type Carried = Pick<ClientStream, 'start' | 'stop'>;

/** The highest id of a stream. */
const MAX_STREAM_ID = 2 ** 31 - 1;

/** How many resets a connection may have at once, and the milliseconds after which one is forgotten: below the limits of Node.js 20. */
const [MAX_RESETS, RESET_MS] = [900, 35];

/**
 * One connection of HTTP/2 to a server. Calls wait here until the server has sent its settings, and while it takes no more streams: so it
 * is known that they were not sent. It does not keep the process alive.
 */
export class Connection {
  readonly address: string;
  /** Resolves when the socket has closed. */
  readonly closed: Promise<void>;
  /** When the server sent its settings. */
  readyAt = Infinity;
  /** Whether the server has answered any call. */
  hasAnswered = false;
  /** What the last GOAWAY said. */
  goAway: { readonly code: number; readonly lastStreamId: number } | undefined;
  readonly #options: ConnectionOptions;
  readonly #onRetired: (reason: QuorateError) => void;
  readonly #socket: Socket;
  readonly #session: ClientHttp2Session;
  readonly #keepAliveMs: number;
  readonly #cancelConnectLimit: Cancel;
  readonly #waiting = new Set<Carried>();
  readonly #running = new Set<Carried>();
  #maxStreams = 0;
  #isRetired = false;
  #isStarting = false;
  #ping: (() => void) | undefined;
  #mayProbe = true;
  /** When all resets so far are forgotten. */
  #resetsUntil = -Infinity;

  /** @param onRetired - called once, when it takes no more calls, with what those that waited were told */
  constructor(address: string, options: ConnectionOptions, onRetired: (reason: QuorateError) => void) {
    const { settings, clock } = (this.#options = options);
    this.address = address;
    this.#onRetired = onRetired;
    this.#keepAliveMs = settings.keepAliveMs;
    const socket = (this.#socket = dial(address, settings).setKeepAlive(true, TCP_KEEP_ALIVE_MS).unref());
    const lost = (cause?: unknown): void => this.#lost(cause);
    socket.on('error', lost).on('close', () => lost());
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()));
    const origin = settings.secureContext === undefined ? 'http://server' : 'https://server'; // each call names the authority
    this.#session = connect(origin, { ...sessionOptions({ enablePush: false }), createConnection: () => socket })
      .on('error', lost)
      .on('remoteSettings', (given: Settings) => this.#takeSettings(given))
      .on('goaway', (code: number, lastStreamId: number, data?: Buffer) => this.#goAway(code, lastStreamId, data));
    const { connectTimeoutMs: ms } = settings;
    this.#cancelConnectLimit = onDeadline(clock, ms, () =>
      lost(new TimeoutError('the handshake', ms, { outcome: 'failed' })),
    );
  }

  get isReady(): boolean {
    return this.readyAt < Infinity;
  }

  /** Whether it has ended under its calls. */
  get isLost(): boolean {
    return this.#session.destroyed;
  }

  /** Retires it if Node.js has closed the session: the event comes later, or never if the socket is stuck. */
  check(): void {
    if (this.#session.closed || this.#session.destroyed) this.#lost();
  }

  /** Starts a call, now or in its turn. */
  add(call: Carried): void {
    this.#waiting.add(call);
    this.#startWaiting();
  }

  /** A call is over. */
  remove(call: Carried): void {
    if (!this.#running.delete(call)) return void this.#waiting.delete(call);
    this.check();
    if (this.#isRetired) this.#closeIfIdle();
    else this.#startWaiting();
  }

  /** The server has begun to answer a call. */
  answered(): void {
    this.hasAnswered = this.#mayProbe = true;
  }

  /** A call had no answer in time: asks whether the server is there. Only once until it answers a call, since servers count such pings. */
  probe(): void {
    if (this.#mayProbe && this.#keepAliveMs < Infinity) this.#ping?.();
    this.#mayProbe = false;
  }

  /**
   * A call is about to reset its stream. Servers on Node.js end a connection with too many resets, and all calls on it, unless they have
   * begun to close it. A GOAWAY has them begin.
   */
  countReset(): void {
    const now = this.#options.clock.now();
    this.#resetsUntil = Math.max(now, this.#resetsUntil) + RESET_MS;
    if (this.#resetsUntil - now <= MAX_RESETS * RESET_MS || this.isLost) return;
    this.#resetsUntil = now;
    this.#session.goaway();
    this.drain('needs a new connection, since many calls were cancelled');
  }

  /** Takes no more calls, and closes after those that run. Those that wait go elsewhere. */
  drain(why: string): void {
    this.#retire(new QuorateError('draining', `${this.address} ${why}`));
  }

  /** Ends all calls, and closes. */
  close(): void {
    const reason = new ClosedError('the gRPC client');
    this.#retire(reason);
    for (const call of this.#running) call.stop(reason);
  }

  #takeSettings({ maxConcurrentStreams = Infinity }: Settings): void {
    const { clock, settings } = this.#options;
    this.#maxStreams = maxConcurrentStreams;
    if (!this.isReady) {
      this.readyAt = clock.now();
      this.#cancelConnectLimit();
      this.#session.setLocalWindowSize(CONNECTION_WINDOW);
      const [intervalMs, timeoutMs] = [this.#keepAliveMs, settings.keepAliveTimeoutMs];
      this.#ping = keepAlive(this.#session, { clock, intervalMs, timeoutMs, isNeeded: () => this.#running.size > 0 });
    }
    this.#startWaiting();
  }

  #startWaiting(): void {
    if (this.#isStarting) return; // a call that ends as it starts comes back here
    this.#isStarting = true;
    for (const call of this.#waiting) {
      if (this.#running.size >= this.#maxStreams) break;
      this.#waiting.delete(call);
      this.#running.add(call);
      if (call.start(this.#session) === MAX_STREAM_ID)
        this.drain('needs a new connection, since all stream ids are used');
    }
    this.#isStarting = false;
  }

  #goAway(code: number, lastStreamId: number, data: Buffer | undefined): void {
    const { settings, report } = this.#options;
    this.goAway = { code, lastStreamId };
    if (data?.toString('latin1') === 'too_many_pings') {
      settings.keepAliveMs = Math.max(settings.keepAliveMs, 2 * this.#keepAliveMs);
      const remedy = `the ping interval is now ${settings.keepAliveMs} ms; raise keepAliveMs`;
      report(
        new QuorateError('connection-lost', `${this.address} closed a connection for too many pings, and ${remedy}`),
      );
    }
    this.drain('accepts no more calls on this connection');
  }

  #lost(cause?: unknown): void {
    if (this.#isRetired) return;
    if (this.isReady)
      return this.#retire(new QuorateError('unreachable', `the connection to ${this.address} was lost`, { cause }));
    const found = cause === undefined ? 'it closed the connection' : reasonOf(cause).trim();
    const { code = 'ECONNRESET' } = Object(cause) as { readonly code?: unknown };
    const isOtherProtocol = /^(ERR_HTTP2_|ERR_SSL_|ECONNRESET|EPIPE)/.test(String(code));
    const remedy = isOtherProtocol ? '; check that the server speaks gRPC, and that both sides agree on tls' : '';
    this.#retire(new QuorateError('dial-failed', `cannot connect to ${this.address}: ${found}${remedy}`, { cause }));
  }

  #retire(reason: QuorateError): void {
    if (this.#isRetired) return;
    this.#isRetired = true;
    this.#cancelConnectLimit();
    this.#onRetired(reason);
    for (const call of this.#waiting) call.stop(reason);
    this.#closeIfIdle();
  }

  /** Not at once, since Node.js may be in the middle of the frames that it read. It does not wait for a server that may be gone. */
  #closeIfIdle(): void {
    if (this.#running.size > 0) return;
    setImmediate(() => {
      this.#session.destroy();
      this.#socket.destroy();
    });
  }
}

function dial(address: string, { secureContext, authority }: GrpcSettings): Socket {
  const { host, port } = parseAddress('servers', address);
  if (secureContext === undefined) return connectPlain({ host, port });
  const name = authority?.host ?? host;
  return connectSecure({
    host,
    port,
    secureContext,
    ALPNProtocols: ['h2'],
    rejectUnauthorized: true,
    checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
    ...(isIP(name) === 0 && { servername: name }),
  });
}
