/**
 * The bookkeeping of a `ServerPool`: each server's open requests and counters, and the draining of servers that are
 * taken out of service.
 */
import type { Balancer, Lease, NodeState, RequestResult } from '../../balancer/balancer.ts';
import { ABORTED } from '../../balancer/layers/attempts.ts';
import { DRAINED, setReasons } from '../../balancer/reasons.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { InvalidOptionError, TimeoutError } from '../../core/errors.ts';
import { onDeadline, holdProcessUntil } from '../../core/waiting/index.ts';
import type { HealthChecks } from '../health/health-checks.ts';
import { OpenList, type OpenListItem } from './node/open-list.ts';
import type { CountedLoad } from './open-streams.ts';
import type { ListedServer } from './server-options.ts';

/** The maximum number of removed servers whose URLs are remembered, so that `drain` still accepts them. */
const MAX_REMOVED = 1000;

/** The state and counters of one server. */
export interface ServerStatus {
  readonly url: string;
  readonly weight: number;
  /**
   * `up`: gets requests; `down`: fails its health checks; `ejected`: taken out for a while after too many failed
   * requests; `draining`: `drain` was called, or the server was taken out of service in your `balancer`.
   */
  readonly state: 'up' | 'down' | 'ejected' | 'draining';
  /** Requests that have begun and not ended. */
  readonly inFlight: number;
  /** Requests sent to this server, including retries. */
  readonly requests: number;
  /** Requests that failed, including responses with status 500 or above. */
  readonly failures: number;
  /** Why the last request or check failed; `null` if none has failed, or the last check passed. */
  readonly lastError: unknown;
}

/** What started a drain: a call of `drain`, or the option `autoDrainMs`. */
type DrainCause = 'drain' | 'autoDrainMs';

/** A server in a pool, with its open requests and counters. */
export class PooledServer {
  readonly url: string;
  /** The host and port, as in the `Host` header. */
  readonly host: string;
  weight: number;
  isDraining = false;
  readonly leases = new OpenList<ServerLease>();
  requests = 0;
  failures = 0;
  lastError: unknown = null;
  /** Resolves when the last open request ends. Set only while `whenIdle` is waiting. */
  idle: PromiseWithResolvers<void> | undefined;
  /** The pending drain timeouts, each with its cause. */
  readonly #drainTimers = new Map<Cancel, DrainCause>();

  constructor(url: string, weight: number) {
    this.url = url;
    this.host = url.replace(/^https?:\/\//, '');
    this.weight = weight;
  }

  get inFlight(): number {
    return this.leases.size;
  }

  /** Aborts the requests that are still open after `ms`. */
  abortAfter(clock: Clock, ms: number, cause: DrainCause): void {
    if (ms === Infinity || this.inFlight === 0) return;
    const cancel = onDeadline(clock, ms, () => {
      const error = new TimeoutError(`draining ${this.url}`, ms);
      for (const lease of this.leases.all()) {
        lease.done(ABORTED);
        lease.abort?.(error);
      }
    });
    this.#drainTimers.set(cancel, cause);
    void this.whenIdle().then(() => {
      cancel();
      this.#drainTimers.delete(cancel);
    });
  }

  cancelAbort(cause: DrainCause): void {
    for (const [cancel, startedBy] of this.#drainTimers) if (startedBy === cause) cancel();
  }

  /** Resolves when the server has no open request. */
  async whenIdle(): Promise<void> {
    if (this.inFlight > 0) await (this.idle ??= Promise.withResolvers<void>()).promise;
  }
}

/** One attempt's use of a server. The attempt counts as in flight until `done` is called. */
export class ServerLease implements OpenListItem {
  readonly server: PooledServer;
  /** The position of this lease in the server's list of open leases. */
  index = 0;
  /** Aborts the attempt when a drain times out. Set by the code that sends the request. */
  abort: ((error: Error) => void) | undefined;
  /** Called once, when the lease ends. */
  onDone: (() => void) | undefined;
  #lease: Lease | undefined;
  readonly #load: CountedLoad | undefined;
  readonly #recordResult: ((failed: boolean) => void) | undefined;

  /**
   * @param load - the default strategy's count of this attempt
   * @param recordResult - reports this attempt to outlier detection
   */
  constructor(server: PooledServer, lease: Lease, load?: CountedLoad, recordResult?: (failed: boolean) => void) {
    this.server = server;
    this.#lease = lease;
    this.#load = load;
    this.#recordResult = recordResult;
    server.leases.add(this);
    server.requests++;
  }

  /** Tells the default HTTP strategy that the response may never end; see `OpenStreams`. */
  markAsStream(): void {
    this.#load?.markAsStream();
  }

  /** Stops counting the attempt as load. */
  markAsTunnel(): void {
    this.#load?.done();
  }

  /** Counts a success now, since the way a TCP connection ends is never the server's failure. */
  markAsConnected(): void {
    this.#recordResult?.(false);
  }

  /** Releases the server and reports the result to the balancer. Idempotent. */
  done(result?: RequestResult): void {
    const lease = this.#lease;
    if (lease === undefined) return;
    this.#lease = undefined;
    this.onDone?.();
    const { server } = this;
    server.leases.delete(this);
    if (result?.failed === true) server.failures++;
    lease.done(result);
    if (server.inFlight > 0) return;
    server.idle?.resolve();
    server.idle = undefined;
  }
}

/** A pool's servers by URL. Additions and removals are also applied to the balancer. */
export class ServerSet {
  readonly #servers = new Map<string, PooledServer>();
  /** Removed servers whose requests are still open. */
  readonly #removedWithRequests = new Set<PooledServer>();
  readonly #balancer: Balancer<never>;
  readonly #checks: HealthChecks | undefined;
  /** URLs of removed servers, oldest first. */
  readonly #removedUrls = new Set<string>();
  readonly #clock: Clock;
  readonly #autoDrainMs: number;

  constructor(balancer: Balancer<never>, checks: HealthChecks | undefined, clock: Clock, autoDrainMs: number) {
    this.#balancer = balancer;
    this.#checks = checks;
    this.#clock = clock;
    this.#autoDrainMs = autoDrainMs;
    checks?.subscribe((url) => this.#updateAutoDrain(url));
  }

  /** The servers' URLs, for `replaceNodes`. */
  get nodes(): readonly string[] {
    return [...this.#servers.keys()];
  }

  /** A server's state in the balancer, where the user may have changed it. */
  stateOf(url: string): NodeState | undefined {
    return this.#balancer.stateOf?.(url);
  }

  add(url: string, weight = 1): void {
    this.#balancer.add(url, weight);
    const server = this.#servers.get(url);
    if (server === undefined) this.#servers.set(url, new PooledServer(url, weight));
    else server.weight = weight;
    this.#removedUrls.delete(url);
    if (server === undefined) this.#updateAutoDrain(url);
  }

  remove(url: string): void {
    const server = this.#servers.get(url);
    if (server === undefined) return;
    this.#servers.delete(url);
    this.#removedWithRequests.add(server);
    void server.whenIdle().then(() => this.#removedWithRequests.delete(server));
    this.#balancer.remove(url); // only now, because the health checks report a removed server as healthy
    this.#removedUrls.add(url);
    if (this.#removedUrls.size > MAX_REMOVED) this.#removedUrls.delete(this.#removedUrls.values().next().value!);
    this.#updateAutoDrain(url);
  }

  #updateAutoDrain(url: string): void {
    if (this.#autoDrainMs === Infinity) return;
    const isUp = this.#servers.has(url) && this.#checks?.isHealthy(url) !== false;
    for (const server of this.#withUrl(url)) {
      if (isUp) server.cancelAbort('autoDrainMs');
      else server.abortAfter(this.#clock, this.#autoDrainMs, 'autoDrainMs');
    }
  }

  /**
   * Stops new requests to a server, and waits for its open requests, which are aborted after `timeoutMs`.
   *
   * @throws InvalidOptionError
   */
  async drain(url: string, timeoutMs: number): Promise<void> {
    const servers = this.#setDraining(url, true);
    for (const server of servers) server.abortAfter(this.#clock, timeoutMs, 'drain');
    await holdProcessUntil(this.#clock, Promise.all(servers.map((server) => server.whenIdle())));
  }

  /** Undoes `drain`. @throws InvalidOptionError */
  resume(url: string): void {
    for (const server of this.#setDraining(url, false)) server.cancelAbort('drain');
  }

  #setDraining(url: string, isDraining: boolean): PooledServer[] {
    const servers = this.#withUrl(url);
    if (servers.length === 0 && !this.#removedUrls.has(url))
      throw new InvalidOptionError('server', url, `one of ${this.nodes.join(', ')}`);
    for (const server of servers) server.isDraining = isDraining;
    setReasons(this.#balancer, url, isDraining ? DRAINED : 0);
    return servers;
  }

  /** Resolves when no request is open, not even on a removed server. */
  async whenIdle(): Promise<void> {
    await Promise.all([...this.all(), ...this.#removedWithRequests].map((server) => server.whenIdle()));
  }

  /** Reorders the servers to match `list`, regardless of the order in which they were added. */
  reorder(list: readonly ListedServer[]): void {
    for (const { node: url } of list) {
      const server = this.#servers.get(url);
      if (server === undefined) continue;
      this.#servers.delete(url);
      this.#servers.set(url, server);
    }
  }

  get(url: string): PooledServer | undefined {
    return this.#servers.get(url);
  }

  /** All servers, in list order. */
  all(): PooledServer[] {
    return [...this.#servers.values()];
  }

  /** All entries for a URL. There are several if a server was removed with open requests and then added again. */
  #withUrl(url: string): PooledServer[] {
    return [this.#servers.get(url), ...this.#removedWithRequests].filter(
      (server): server is PooledServer => server?.url === url,
    );
  }
}
