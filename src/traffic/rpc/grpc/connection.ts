import { connect, type ClientHttp2Session, type Settings } from 'node:http2';
import { connect as connectPlain, isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect as connectSecure } from 'node:tls';
import { parseAddress } from '../../../core/address.ts';
import type { Cancel, Clock } from '../../../core/clock.ts';
import { ClosedError, QuorateError, TimeoutError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { Report } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { onDeadline } from '../../../core/waiting/index.ts';
import type { GrpcSettings } from './client-options.ts';
import type { ClientStream } from './client-stream.ts';
import { keepAlive, TCP_KEEP_ALIVE_MS } from './keep-alive.ts';
import { CONNECTION_WINDOW, sessionOptions } from './sessions.ts';

/** The settings that all connections of a client share. */
export interface ConnectionOptions {
  readonly settings: GrpcSettings;
  readonly clock: Clock;
  readonly report: Report;
}

/** A call on a {@link Connection}. It must call `remove` when it ends. */
type ConnectionCall = Pick<ClientStream, 'start' | 'stop'>;

/** The highest id of a stream. */
const MAX_STREAM_ID = 2 ** 31 - 1;

/** After this many new streams, the connection lets I/O run. A larger burst trips the flood detection of HTTP/2. */
const STARTS_PER_TURN = 1000;

/**
 * The rate limit for stream resets, as a leaky bucket: a burst of `MAX_RESETS`, then one per `RESET_MS`. This is below
 * the rate at which a Node.js server with default settings drops the connection.
 */
const [MAX_RESETS, RESET_MS] = [900, 35];

/**
 * One HTTP/2 connection to a server. Calls queue here until the server has sent its settings and has a free stream, so
 * a queued call is known to be unsent. The connection does not keep the process alive.
 */
export class Connection {
  readonly address: string;
  /** Resolves when the socket has closed. */
  readonly closed: Promise<void>;
  /** When the server sent its settings. */
  readyAt = Infinity;
  /** Whether the server has answered any call. */
  hasAnswered = false;
  /** The contents of the last GOAWAY frame. */
  goAway: { readonly code: number; readonly lastStreamId: number } | undefined;
  readonly #options: ConnectionOptions;
  readonly #onUnavailable: (reason: QuorateError) => void;
  readonly #socket: Socket;
  readonly #session: ClientHttp2Session;
  readonly #keepAliveMs: number;
  readonly #cancelConnectTimeout: Cancel;
  readonly #waiting = new Set<ConnectionCall>();
  #startsLeft = STARTS_PER_TURN;
  readonly #running = new Set<ConnectionCall>();
  #maxStreams = 0;
  #refusesCalls = false;
  #isStarting = false;
  #ping: (() => void) | undefined;
  #mayProbe = true;
  /** When the leaky bucket of resets will be empty. */
  #resetBucketEmptyAt = -Infinity;

  /**
   * @param onUnavailable - called once when the connection stops accepting calls, with the error that queued calls get
   */
  constructor(address: string, options: ConnectionOptions, onUnavailable: (reason: QuorateError) => void) {
    const { settings, clock } = (this.#options = options);
    this.address = address;
    this.#onUnavailable = onUnavailable;
    this.#keepAliveMs = settings.keepAliveMs;
    const socket = (this.#socket = dial(address, settings).setKeepAlive(true, TCP_KEEP_ALIVE_MS).unref());
    const onLost = (cause?: unknown): void => this.#onLost(cause);
    socket.on('error', onLost).on('close', () => onLost());
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()));
    // The origin is a placeholder, because each call sends its own `:authority`.
    const origin = settings.secureContext === undefined ? 'http://server' : 'https://server';
    this.#session = connect(origin, { ...sessionOptions({ enablePush: false }), createConnection: () => socket })
      .on('error', onLost)
      .on('remoteSettings', (remote: Settings) => this.#onSettings(remote))
      .on('goaway', (code: number, lastStreamId: number, data?: Buffer) => this.#onGoAway(code, lastStreamId, data));
    const { connectTimeoutMs: ms } = settings;
    this.#cancelConnectTimeout = onDeadline(clock, ms, () =>
      onLost(new TimeoutError('the handshake', ms, { outcome: 'failed' })),
    );
  }

  get isReady(): boolean {
    return this.readyAt < Infinity;
  }

  /** Whether the session has been destroyed. */
  get isLost(): boolean {
    return this.#session.destroyed;
  }

  /**
   * Stops accepting calls if Node.js has closed the session. The `close` event comes later, or never if the socket is
   * stuck.
   */
  check(): void {
    if (this.#session.closed || this.#session.destroyed) this.#onLost();
  }

  /** Starts a call, or queues it until a stream is free. */
  add(call: ConnectionCall): void {
    this.#waiting.add(call);
    this.#startWaiting();
  }

  /** Removes a finished call. */
  remove(call: ConnectionCall): void {
    if (!this.#running.delete(call)) return void this.#waiting.delete(call);
    this.check();
    if (this.#refusesCalls) this.#closeIfIdle();
    else this.#startWaiting();
  }

  /** Records that the server has sent response headers. */
  markAnswered(): void {
    this.hasAnswered = this.#mayProbe = true;
  }

  /**
   * Pings the server after a call times out. Sends at most one ping until the next response, because servers limit
   * pings.
   */
  probe(): void {
    if (this.#mayProbe && this.#keepAliveMs < Infinity) this.#ping?.();
    this.#mayProbe = false;
  }

  /**
   * Counts a stream reset. At the rate limit, sends GOAWAY and drains the connection. A Node.js server kills a
   * connection with too many resets, along with all its calls, but not if a GOAWAY has already started a graceful
   * close.
   */
  countReset(): void {
    const now = this.#options.clock.now();
    this.#resetBucketEmptyAt = Math.max(now, this.#resetBucketEmptyAt) + RESET_MS;
    if (this.#resetBucketEmptyAt - now <= MAX_RESETS * RESET_MS || this.isLost) return;
    this.#resetBucketEmptyAt = now;
    this.#session.goaway();
    this.drain('needs a new connection, since many calls were cancelled');
  }

  /** Stops accepting calls, and closes once the running calls finish. Queued calls are retried elsewhere. */
  drain(reason: string): void {
    this.#stopAccepting(new QuorateError('draining', `${this.address} ${reason}`));
  }

  /** Ends all calls, and closes. */
  close(): void {
    const reason = new ClosedError('the gRPC client');
    this.#stopAccepting(reason);
    for (const call of this.#running) call.stop(reason);
  }

  #onSettings({ maxConcurrentStreams = Infinity }: Settings): void {
    const { clock, settings } = this.#options;
    this.#maxStreams = maxConcurrentStreams;
    if (!this.isReady) {
      this.readyAt = clock.now();
      this.#cancelConnectTimeout();
      this.#session.setLocalWindowSize(CONNECTION_WINDOW);
      const [intervalMs, timeoutMs] = [this.#keepAliveMs, settings.keepAliveTimeoutMs];
      this.#ping = keepAlive(this.#session, { clock, intervalMs, timeoutMs, isNeeded: () => this.#running.size > 0 });
    }
    this.#startWaiting();
  }

  #startWaiting(): void {
    if (this.#isStarting) return; // re-entered if a call fails as it starts
    this.#isStarting = true;
    for (const call of this.#waiting) {
      if (this.#running.size >= this.#maxStreams || this.#startsLeft === 0) break;
      if (--this.#startsLeft === 0) systemClock.soon!(() => this.#resumeStarting());
      this.#waiting.delete(call);
      this.#running.add(call);
      if (call.start(this.#session) === MAX_STREAM_ID)
        this.drain('needs a new connection, since all stream ids are used');
    }
    this.#isStarting = false;
  }

  #resumeStarting(): void {
    this.#startsLeft = STARTS_PER_TURN;
    this.#startWaiting();
  }

  #onGoAway(code: number, lastStreamId: number, data: Buffer | undefined): void {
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

  #onLost(cause?: unknown): void {
    if (this.#refusesCalls) return;
    if (this.isReady)
      return this.#stopAccepting(
        new QuorateError('unreachable', `the connection to ${this.address} was lost`, { cause }),
      );
    const detail = cause === undefined ? 'it closed the connection' : reasonOf(cause).trim();
    const { code = 'ECONNRESET' } = Object(cause) as { readonly code?: unknown };
    const isOtherProtocol = /^(ERR_HTTP2_|ERR_SSL_|ECONNRESET|EPIPE)/.test(String(code));
    const remedy = isOtherProtocol ? '; check that the server speaks gRPC, and that both sides agree on tls' : '';
    this.#stopAccepting(
      new QuorateError('dial-failed', `cannot connect to ${this.address}: ${detail}${remedy}`, { cause }),
    );
  }

  #stopAccepting(reason: QuorateError): void {
    if (this.#refusesCalls) return;
    this.#refusesCalls = true;
    this.#cancelConnectTimeout();
    this.#onUnavailable(reason);
    for (const call of this.#waiting) call.stop(reason);
    this.#closeIfIdle();
  }

  /**
   * Destroys the connection if no call is running, without waiting for a server that may be down. Deferred, because
   * Node.js may still be processing frames.
   */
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
