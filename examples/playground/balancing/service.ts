import type { Balancer } from 'quorate/balancer';
import type { Clock } from 'quorate/core';

/** The mean service time of a request on a normal server. */
const WORK_MS = 20;
/** The slow server's service time, as a multiple of normal. */
export const SLOWDOWN = 10;
/** A server's capacity, including the request in progress. Further requests are rejected. */
export const MAX_REQUESTS = 20;
/** The number of recent requests in the statistics. */
const STATS_WINDOW = 400;

/** A server that handles one request at a time. */
interface Server {
  requests: number;
  /** The time at which the server's queue will be empty. */
  freeAt: number;
}

/** Statistics of recent requests. */
export interface RequestStats {
  /** The median and 99th percentile latency, in milliseconds. */
  readonly medianMs: number;
  readonly p99Ms: number;
  /** The fraction of requests rejected. */
  readonly refused: number;
}

/** Servers behind one balancer. */
export class Service {
  readonly #servers: ReadonlyMap<string, Server>;
  readonly #balancer: Balancer;
  readonly #clock: Clock;
  /** The latencies of recent requests; `Infinity` marks a rejection. */
  readonly #latencies: number[] = [];

  constructor(names: readonly string[], balancer: Balancer, clock: Clock) {
    this.#servers = new Map(names.map((name) => [name, { requests: 0, freeAt: 0 }]));
    this.#balancer = balancer;
    this.#clock = clock;
  }

  /** The number of outstanding requests on a server. */
  requestsOf(name: string): number {
    return this.#servers.get(name)!.requests;
  }

  /**
   * Sends a request to the server that the balancer picks.
   *
   * @param size - the relative cost of the request, 1 on average
   * @param slow - the server that is slow now
   */
  send(size: number, slow: string | null): void {
    const { node, done } = this.#balancer.pick();
    const server = this.#servers.get(node)!;
    if (server.requests === MAX_REQUESTS) {
      this.#recordLatency(Infinity);
      return done({ failed: true });
    }
    const sentAt = this.#clock.now();
    server.requests++;
    server.freeAt = Math.max(server.freeAt, sentAt) + size * WORK_MS * (node === slow ? SLOWDOWN : 1);
    this.#clock.after(server.freeAt - sentAt, () => {
      server.requests--;
      this.#recordLatency(this.#clock.now() - sentAt);
      done();
    });
  }

  #recordLatency(latencyMs: number): void {
    this.#latencies.push(latencyMs);
    if (this.#latencies.length > STATS_WINDOW) this.#latencies.shift();
  }

  measure(): RequestStats {
    const answered = this.#latencies.filter(Number.isFinite).sort((a, b) => a - b);
    const quantile = (share: number): number => answered[Math.floor(share * answered.length)] ?? 0;
    const refused = this.#latencies.length - answered.length;
    return { medianMs: quantile(0.5), p99Ms: quantile(0.99), refused: refused / Math.max(1, this.#latencies.length) };
  }
}
