import { InvalidOptionError } from '../../base/core/errors.js';
import { deferred, type Deferred } from '../../base/waiting/index.js';
import type { Balancer, Lease, RequestResult } from '../balancer/balancer.js';
import type { HealthChecks } from '../health/health-checks.js';

/** The state and counters of one server. */
export interface ServerStatus {
  readonly url: string;
  readonly weight: number;
  /**
   * `up`: gets requests; `down`: fails its health checks; `ejected`: taken out for a while after too many failed
   * requests; `draining`: `drain` was called.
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

/** A server, and what its requests have come to. */
export class Server {
  readonly url: string;
  /** With its port, as in the field `Host`. */
  readonly host: string;
  weight: number;
  isDraining = false;
  inFlight = 0;
  requests = 0;
  failures = 0;
  lastError: unknown = null;
  /** Resolves when it has no request any more; there while somebody waits for that. */
  idle: Deferred | undefined;

  constructor(url: string, weight: number) {
    this.url = url;
    this.host = url.replace(/^https?:\/\//, '');
    this.weight = weight;
  }

  /** Resolves when it has no open request. */
  async whenIdle(): Promise<void> {
    if (this.inFlight > 0) await (this.idle ??= deferred()).promise;
  }
}

/** A server for one attempt of a request. */
export class Turn {
  readonly server: Server;
  #lease: Lease | undefined;

  constructor(server: Server, lease: Lease) {
    this.server = server;
    this.#lease = lease;
    server.inFlight++;
    server.requests++;
  }

  /** The attempt is over, however it ended. More than once is harmless. */
  done(result?: RequestResult): void {
    const lease = this.#lease;
    if (lease === undefined) return;
    this.#lease = undefined;
    const { server } = this;
    server.inFlight--;
    if (result?.failed === true) server.failures++;
    lease.done(result);
    if (server.inFlight > 0) return;
    server.idle?.resolve();
    server.idle = undefined;
  }
}

/** The servers that there are, by their URLs. What is added or removed here is so in the balancer and the checks as well. */
export class Servers {
  readonly #servers = new Map<string, Server>();
  /** Removed servers whose requests are still open. */
  readonly #leaving = new Set<Server>();
  readonly #balancer: Balancer<never>;
  readonly #checks: HealthChecks | undefined;

  constructor(balancer: Balancer<never>, checks: HealthChecks | undefined) {
    this.#balancer = balancer;
    this.#checks = checks;
  }

  /** Their URLs, for `replaceNodes`. */
  get nodes(): readonly string[] {
    return [...this.#servers.keys()];
  }

  add(url: string, weight = 1): void {
    this.#balancer.add(url, weight);
    const server = this.#servers.get(url);
    if (server === undefined) this.#servers.set(url, new Server(url, weight));
    else server.weight = weight;
    this.#checks?.add(url);
  }

  remove(url: string): void {
    this.#balancer.remove(url); // first, since checks say of a node that leaves them that it is well
    this.#checks?.remove(url);
    const server = this.#servers.get(url);
    if (server === undefined) return;
    this.#servers.delete(url);
    this.#leaving.add(server);
    void server.whenIdle().then(() => this.#leaving.delete(server));
  }

  /** Resolves when no request is open, not even on a removed server. */
  async whenIdle(): Promise<void> {
    await Promise.all([...this.all(), ...this.#leaving].map((server) => server.whenIdle()));
  }

  /** Puts those that there are into the order of a list, whatever order they were added in. */
  arrange(list: readonly (readonly [url: string, weight: number])[]): void {
    for (const [url] of list) {
      const server = this.#servers.get(url);
      if (server === undefined) continue;
      this.#servers.delete(url);
      this.#servers.set(url, server);
    }
  }

  get(url: string): Server | undefined {
    return this.#servers.get(url);
  }

  /** All, in the order of the list. */
  all(): Server[] {
    return [...this.#servers.values()];
  }

  /** The server that a program names. @throws InvalidOptionError when there is none */
  find(url: string): Server {
    const server = this.#servers.get(url);
    if (server !== undefined) return server;
    throw new InvalidOptionError('server', url, `one of ${this.nodes.join(', ')}`);
  }
}
