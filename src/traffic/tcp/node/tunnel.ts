/** Forwards one client connection of the TCP proxy to an upstream server. */
import { connect, type Socket } from 'node:net';
import type { Lease, PickView } from '../../../balancer/balancer.ts';
import { ABORTED, ANSWERED, AttemptTracker, serverFailureOf } from '../../../balancer/layers/attempts.ts';
import { QueueTime } from '../../../balancer/layers/queue-time.ts';
import type { Cancel } from '../../../core/clock.ts';
import { QuorateError, TimeoutError } from '../../../core/errors.ts';
import { isResourceExhausted, reasonOf } from '../../../core/reason.ts';
import type { Report } from '../../../core/report.ts';
import { onDeadline } from '../../../core/waiting/index.ts';
import { createTargetResolver } from '../../health/node/checks.ts';
import { NoAnswerError, type FailedAttempt } from '../../http/errors.ts';
import type { ServerPool } from '../../http/server-pool.ts';
import type { PooledServer, ServerLease } from '../../http/server.ts';
import { CLOSED_BY_SERVER } from './default-balancer.ts';
import type { TcpProxySettings } from './options.ts';
import { proxyHeaderFor, prepare, reset } from './sockets.ts';

const resolveTarget = /* @__PURE__ */ createTargetResolver(undefined);
const targetCache = /* @__PURE__ */ new WeakMap<PooledServer, ReturnType<typeof resolveTarget>>();

/** Connects to a server, caching its parsed address. */
function connectTo(server: PooledServer): Socket {
  return connect(targetCache.getOrInsertComputed(server, ({ url }) => resolveTarget(url)));
}

/** The state that all tunnels of a proxy share. */
interface TunnelHost {
  readonly pool: ServerPool<Socket>;
  readonly settings: TcpProxySettings;
  readonly report: Report<[client: Socket]>;
  untrack(tunnel: Tunnel): void;
}

/** One client's connection: finds a server that accepts it, then copies bytes both ways until both sides have ended. */
export class Tunnel {
  readonly #host: TunnelHost;
  readonly #client: Socket;
  readonly #attempts: AttemptTracker<Socket>;
  readonly #failedAttempts: FailedAttempt[] = [];
  #state: 'connecting' | 'open' | 'closed' = 'connecting';
  #serverLease: ServerLease | undefined;
  #upstream: Socket | undefined;
  /** Cancels the connect timeout, or later the idle timeout. */
  #cancelTimer: Cancel | undefined;
  #queueAbort: AbortController | undefined;
  #queueTime: QueueTime | undefined;
  /** The result to report to the balancer when an open connection ends. */
  #result = ANSWERED;
  #idleLimitMs = Infinity;
  #lastActivityAt = 0;

  constructor(client: Socket, host: TunnelHost) {
    const { balancer, budget, maxAttempts, defaults, clock, timeoutMs } = host.pool;
    const deadline = clock.now() + timeoutMs;
    this.#host = host;
    this.#client = client;
    this.#attempts = new AttemptTracker(balancer, client, { budget, maxAttempts, defaults, clock, deadline });
    prepare(client);
    client.pause(); // early data waits in the socket's buffer
    client.on('close', () => this.#onClose(client, this.#upstream));
  }

  /** Connects to the first server. */
  start(): void {
    if (this.#state === 'closed') return;
    const { pool } = this.#host;
    const pick = (_: Socket, view?: PickView): Lease => {
      const lease = pool.balancer.pick(this.#client, view);
      this.#attempts.recordAttempt(lease.node);
      return lease;
    };
    try {
      if (pool.queue === undefined) this.#connect(pool.pick(this.#client, { pick }));
      else this.#connectWhenFree(pick).catch((error: unknown) => this.#fail(error));
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Resets the sockets that are still open, and releases the server. */
  destroy(): void {
    if (this.#state === 'closed') return;
    const result = this.#state === 'open' ? this.#result : ABORTED;
    this.#state = 'closed';
    this.#cancelTimer?.();
    this.#queueAbort?.abort();
    reset(this.#client);
    if (this.#upstream !== undefined) reset(this.#upstream);
    this.#host.untrack(this);
    this.#serverLease?.done(result);
  }

  #fail(error: unknown): void {
    if (this.#state === 'closed') return;
    this.#host.report(error, this.#client);
    this.destroy();
  }

  /** Waits in the queue of a `ConnectionLimits`. */
  async #connectWhenFree(pick: (client: Socket, view?: PickView) => Lease): Promise<void> {
    this.#serverLease = undefined;
    this.#queueAbort = new AbortController();
    const remainingMs = Math.max(1, Math.ceil(this.#attempts.remainingMs));
    const waiting = this.#host.pool.acquire(this.#client, remainingMs, this.#queueAbort.signal, { pick });
    const serverLease = await (this.#queueTime ??= new QueueTime(this.#host.pool.clock)).measure(waiting);
    if (this.#state === 'closed') serverLease.done(ABORTED);
    else this.#connect(serverLease);
  }

  #connect(serverLease: ServerLease): void {
    const { pool, settings } = this.#host;
    this.#serverLease = serverLease;
    const upstream = (this.#upstream = connectTo(serverLease.server));
    serverLease.abort = (error) => (this.#state === 'open' ? this.destroy() : void upstream.destroy(error));
    const limitMs = Math.min(settings.connectTimeoutMs, Math.ceil(this.#attempts.remainingMs));
    this.#cancelTimer = onDeadline(pool.clock, limitMs, () => {
      // Do not blame the server if the timeout was short because the client spent most of its time in the queue.
      if (limitMs < settings.connectTimeoutMs && this.#queueTime?.exceedsServerTime) serverLease.done(ABORTED);
      upstream.destroy(new TimeoutError('the connect', limitMs, { outcome: 'failed' }));
    });
    upstream.on('connect', () => this.#open(upstream));
    upstream.on('error', (error) => {
      if (this.#state === 'connecting') this.#tryNext(serverLease, error);
      else if (this.#state === 'open' && !upstream.readableEnded) this.#onServerError(serverLease.server, error);
    });
  }

  #tryNext(serverLease: ServerLease, error: Error): void {
    this.#cancelTimer?.();
    this.#failedAttempts.push({ server: serverLease.server.url, error });
    serverLease.server.lastError = error;
    serverLease.done(isResourceExhausted(error) ? ABORTED : serverFailureOf(error));
    const attempts = this.#attempts;
    attempts.unreachable.add(serverLease.server.url);
    const giveUp = (): void => this.#fail(new NoAnswerError('a TCP connect', this.#failedAttempts, 'failed'));
    const lease = attempts.tryExtraAttempt(() => attempts.tryOther());
    if (lease !== undefined) this.#connect(this.#host.pool.wrapLease(lease));
    else if (attempts.reserveQueuedRetry())
      this.#connectWhenFree((_, view) => attempts.pickReachable(view)).catch(giveUp);
    else giveUp();
  }

  #open(upstream: Socket): void {
    const { proxyProtocol, idleTimeoutMs, silenceTimeoutMs } = this.#host.settings;
    const client = this.#client;
    if (client.destroyed) return this.destroy();
    this.#state = 'open';
    this.#cancelTimer?.();
    this.#serverLease!.markAsConnected();
    prepare(upstream);
    if (proxyProtocol) upstream.write(proxyHeaderFor(client, proxyProtocol));
    client.pipe(upstream).pipe(client);
    const onHalfClose = (): void => this.#limitIdleTime(silenceTimeoutMs);
    client.on('end', onHalfClose);
    upstream.on('end', () => {
      if (!client.readableEnded) this.#result = CLOSED_BY_SERVER;
    });
    upstream.on('end', onHalfClose).on('close', () => this.#onClose(upstream, client));
    this.#limitIdleTime(idleTimeoutMs);
    if (client.readableEnded) onHalfClose();
  }

  /**
   * Handles a broken server connection. It does not count towards ejection, since any client can make a healthy server
   * hang up.
   */
  #onServerError(server: PooledServer, cause: Error): void {
    server.lastError = cause;
    this.#result = CLOSED_BY_SERVER;
    const message = `the connection to ${server.url} broke: ${reasonOf(cause)}`;
    this.#fail(new QuorateError('connection-lost', message, { outcome: 'unknown', cause }));
  }

  #onClose(socket: Socket, other: Socket | undefined): void {
    if (this.#state !== 'open' || !socket.readableEnded || other!.destroyed) return this.destroy();
    // This socket closed cleanly, so flush the data still buffered for the other side before closing that too.
    if (!other!.readableEnded) other!.unpipe().resume();
    other!.destroySoon();
  }

  /**
   * Lowers the idle timeout. Activity is tracked only once there is a timeout, to avoid reading the clock for every
   * chunk.
   */
  #limitIdleTime(limitMs: number): void {
    if (this.#state === 'closed' || limitMs >= this.#idleLimitMs) return;
    const recordActivity = (): void => void (this.#lastActivityAt = this.#host.pool.clock.now());
    if (this.#idleLimitMs === Infinity) {
      this.#client.on('data', recordActivity);
      this.#upstream!.on('data', recordActivity);
    }
    this.#idleLimitMs = limitMs;
    this.#cancelTimer?.();
    recordActivity();
    this.#checkIdleTime(this.#lastActivityAt);
  }

  #checkIdleTime(now: number): void {
    const { pool, settings } = this.#host;
    const remainingMs = this.#lastActivityAt + this.#idleLimitMs - now;
    if (remainingMs > 0) {
      this.#cancelTimer = onDeadline(pool.clock, remainingMs, (later) => this.#checkIdleTime(later));
      return;
    }
    const option = this.#idleLimitMs === settings.idleTimeoutMs ? 'idleTimeoutMs' : 'silenceTimeoutMs';
    const message = `the connection to ${this.#serverLease!.server.url} carried no data for ${this.#idleLimitMs} ms (${option})`;
    this.#fail(new QuorateError('timeout', message, { outcome: 'unknown' }));
  }
}
