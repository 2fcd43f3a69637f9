import type { Balancer } from 'quorate/balancer';
import type { Clock } from 'quorate/core';

/** The mean service time of a request on a normal server. */
const WORK_MS = 20;
/** The slow server's service time, as a multiple of normal. */
export const SLOWNESS = 10;
/** A server's capacity, including the request in progress. Further requests are rejected. */
export const MAX_REQUESTS = 20;
/** The number of recent requests in the statistics. */
const MEASURED = 400;

/** A server that handles one request at a time. */
interface Server {
  requests: number;
  /** The time at which the server's queue will be empty. */
  freeAt: number;
}

/** Statistics of recent requests. */
export interface Measured {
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
      this.#ended(Infinity);
      return done({ failed: true });
    }
    const sentAt = this.#clock.now();
    server.requests++;
    server.freeAt = Math.max(server.freeAt, sentAt) + size * WORK_MS * (node === slow ? SLOWNESS : 1);
    this.#clock.after(server.freeAt - sentAt, () => {
      server.requests--;
      this.#ended(this.#clock.now() - sentAt);
      done();
    });
  }

  #ended(latencyMs: number): void {
    this.#latencies.push(latencyMs);
    if (this.#latencies.length > MEASURED) this.#latencies.shift();
  }

  measure(): Measured {
    const answered = this.#latencies.filter(Number.isFinite).sort((a, b) => a - b);
    const at = (share: number): number => answered[Math.floor(share * answered.length)] ?? 0;
    const refused = this.#latencies.length - answered.length;
    return { medianMs: at(0.5), p99Ms: at(0.99), refused: refused / Math.max(1, this.#latencies.length) };
  }
}
