import type { Lease, RequestResult } from '../balancer/index.js';

/** What is known of a server. */
export interface ServerStatus {
  readonly url: string;
  readonly weight: number;
  /**
   * `up`: it is given requests; `down`: its checks fail; `ejected`: too many requests have failed there, and it rests for a while;
   * `draining`: `drain` was called.
   */
  readonly state: 'up' | 'down' | 'ejected' | 'draining';
  /** Requests that have begun and not ended. */
  readonly inFlight: number;
  /** Requests that were sent to it, retries counted. */
  readonly requests: number;
  /** Those of them that failed, an answer with a status from 500 up counted. */
  readonly failures: number;
  /** Why the last request or check failed there; `null` when none did, or the last check was passed. */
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
  /** Called when it has no request any more. */
  readonly whenIdle = new Set<() => void>();

  constructor(url: string, weight: number) {
    this.url = url;
    this.host = url.slice(url.indexOf('//') + 2);
    this.weight = weight;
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
    if (server.inFlight > 0 || server.whenIdle.size === 0) return;
    for (const idle of server.whenIdle) idle();
    server.whenIdle.clear();
  }
}
