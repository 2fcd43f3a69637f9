import { setMaxListeners } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Cancel, Clock } from '../../../core/clock.ts';
import { ClosedError, TimeoutError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { type Report, type ReportOptions, Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { onDeadline, sleep, soon, waitAtMost, Lifetime } from '../../../core/waiting/index.ts';
import { stopOnSignals } from '../../../core/waiting/shutdown.ts';
import { addWork } from '../../../core/waiting/work.ts';

/** Options of {@link GracefulServer}. */
export interface GracefulServerOptions extends ReportOptions {
  /**
   * How long the server still accepts connections after its readiness check starts to fail, in milliseconds. Set it to
   * the time that your load balancer needs to notice.
   *
   * @defaultValue 0
   */
  readonly delayMs?: number;
  /**
   * How long open requests, streams and WebSockets get to finish after `delayMs`, in milliseconds. After that their
   * connections are forcibly closed.
   *
   * @defaultValue 10000
   */
  readonly timeoutMs?: number;
  /**
   * Whether SIGINT and SIGTERM close the server. Stop functions that you registered earlier with the function
   * `stopOnSignals` run after the server has closed.
   *
   * @defaultValue false
   */
  readonly stopOnSignals?: boolean;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** The state and counts of a {@link GracefulServer}. */
export interface GracefulServerStatus {
  /**
   * The state of the server: `open`, then `closing` once `close` is called, and `closed` when the shutdown is complete.
   */
  readonly state: 'open' | 'closing' | 'closed';
  /** The number of open connections, including idle ones. */
  readonly connections: number;
  /** The number of requests that are being answered. */
  readonly requests: number;
}

/**
 * Idle connections are closed only after no response has ended for this long, because a client may just be sending its
 * next request.
 */
export const QUIET_MS = 1000;

/**
 * The maximum number of event loop turns spent on accepting queued connections at shutdown. Each turn accepts at least
 * one, so this covers twice the default listen backlog.
 */
const MAX_ACCEPT_TURNS = 1024;

/**
 * Graceful shutdown: closes a `node:http` or `node:https` server without losing requests, with any framework. Create it
 * before the server has connections. If you pass it to `inspect`, `/readyz` fails while the server closes.
 *
 * Plain `server.close()` keeps serving busy connections, resets those on which a request is just arriving, and waits
 * forever for streams.
 */
export class GracefulServer implements AsyncDisposable {
  /** The readiness check that `inspect` uses. */
  readonly checks = {
    /** @throws ClosedError once `close` was called */
    ready: (): void => {
      if (this.#state !== 'open') throw new ClosedError('the HTTP server');
    },
  };

  readonly #server: Server;
  readonly #delayMs: number;
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  readonly #report: Report;
  readonly #cleanups: Cancel[] = [];
  readonly #sockets = new Set<Socket>();
  /** The latest open response on each connection that has had a request; `null` once that response has closed. */
  readonly #latestResponses = new Map<Socket, ServerResponse | null>();
  readonly #stopped = new AbortController();
  #state: GracefulServerStatus['state'] = 'open';
  #acceptedCount = 0;
  readonly #lifetime = new Lifetime('the HTTP server');
  #stopSweeping: Cancel | undefined;

  /** @throws InvalidOptionError */
  constructor(server: Server, options: GracefulServerOptions = {}) {
    const keys = 'delayMs timeoutMs stopOnSignals clock onError log';
    checkOptionKeys('GracefulServer', options, keys);
    this.#server = server;
    this.#delayMs = checkNumber('delayMs', options.delayMs ?? 0, { min: 0, integer: false });
    this.#timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? 10_000, { min: 0, max: Infinity, integer: false });
    this.#clock = options.clock ?? systemClock;
    this.#report = new Reporter(options).failures('the HTTP server closed with open requests');
    setMaxListeners(Infinity, this.#stopped.signal); // each open stream adds a listener
    this.#watch();
    if (options.stopOnSignals === true) {
      const close = (): Promise<void> => this.close();
      this.#cleanups = [
        stopOnSignals(close, { ...pickOptions(options, 'onError log'), timeoutMs: Infinity }),
        addWork({ kind: 'requests', isBusy: () => this.#responses.length > 0, drain: close }),
      ];
    }
  }

  /**
   * A signal that aborts when the server stops accepting connections. End your streams and WebSockets then, or they are
   * forcibly closed after `timeoutMs`.
   */
  get signal(): AbortSignal {
    return this.#stopped.signal;
  }

  /** Returns the current state and counts. */
  status(): GracefulServerStatus {
    return { state: this.#state, connections: this.#sockets.size, requests: this.#responses.length };
  }

  /**
   * Starts the shutdown: each response now closes its connection, and after `delayMs` the server stops listening.
   * Resolves when no connection is left. Connections that are still open after a further `timeoutMs` are forcibly
   * closed, and requests whose response had not started are reported as errors. Safe to call twice.
   */
  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  /** The same as {@link GracefulServer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #responses(): ServerResponse[] {
    return [...this.#latestResponses.values()].filter((response) => response !== null);
  }

  #watch(): void {
    const server = this.#server;
    const add = ({ socket }: IncomingMessage, response: ServerResponse): void => this.#trackResponse(socket, response);
    server.prependListener('request', add);
    server.on('connection', (socket) => {
      this.#acceptedCount++;
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
      // If these events have a listener, Node.js emits them instead of `request`. Listen only if the application does
      // too, or it would never see those requests.
      for (const event of ['checkContinue', 'checkExpectation'])
        if (server.off(event, add).listenerCount(event) > 0) server.prependListener(event, add);
    });
  }

  #trackResponse(socket: Socket, response: ServerResponse): void {
    if (this.#state !== 'open') response.shouldKeepAlive = false;
    if (!this.#latestResponses.has(socket)) socket.once('close', () => this.#latestResponses.delete(socket));
    this.#latestResponses.set(socket, response);
    response.once('close', () => {
      if (this.#latestResponses.get(socket) === response) this.#latestResponses.set(socket, null);
      if (this.#stopSweeping !== undefined) this.#scheduleIdleSweep();
    });
  }

  async #close(): Promise<void> {
    this.#state = 'closing';
    for (const response of this.#responses) response.shouldKeepAlive = false;
    if (this.#delayMs > 0) await sleep(this.#clock, this.#delayMs);
    await this.#drainBacklog();
    const closed = stopListening(this.#server);
    this.#scheduleIdleSweep();
    this.#stopped.abort(new ClosedError('the HTTP server', { outcome: 'unknown' }));
    const hasClosed = await waitAtMost({ clock: this.#clock, timeoutMs: this.#timeoutMs }, closed);
    this.#stopSweeping?.();
    this.#stopSweeping = undefined;
    if (hasClosed === undefined) this.#forceClose();
    await closed;
    this.#state = 'closed';
    for (const release of this.#cleanups) release();
  }

  /**
   * Accepts the connections in the listen backlog. Their clients have already sent requests, and closing the listener
   * would reset them.
   */
  async #drainBacklog(): Promise<void> {
    const nextTurn = (): Promise<void> => new Promise((resolve) => soon(this.#clock, resolve));
    await nextTurn(); // the current turn may already have polled for connections
    for (let turn = 0, before = -1; turn < MAX_ACCEPT_TURNS && before < this.#acceptedCount; turn++) {
      before = this.#acceptedCount;
      await nextTurn();
    }
  }

  #scheduleIdleSweep(): void {
    this.#stopSweeping?.();
    this.#stopSweeping = onDeadline(this.#clock, QUIET_MS, () => {
      // Work around two flaws of `closeIdleConnections`: it cuts off a response that has ended but is still being
      // flushed, and it skips connections that have not begun their TLS handshake.
      if (!this.#responses.some(({ writableEnded }) => writableEnded)) this.#server.closeIdleConnections();
      for (const socket of this.#sockets) if (socket.bytesRead === 0) socket.destroy();
      this.#scheduleIdleSweep();
    });
  }

  #forceClose(): void {
    const { length } = this.#responses.filter(({ headersSent }) => !headersSent);
    if (length > 0) this.#report(new TimeoutError(`${length} of the open requests`, this.#timeoutMs));
    this.#server.closeAllConnections();
    for (const socket of this.#sockets) socket.destroy(); // upgraded connections
  }
}

/** Like `server.close()`, but leaves idle connections open. Resolves when all connections have closed. */
function stopListening(server: Server): Promise<true> {
  return new Promise((resolve) => {
    server.closeIdleConnections = () => {};
    server.close(() => resolve(true));
    Reflect.deleteProperty(server, 'closeIdleConnections');
  });
}
