import { seededRandom } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import type { Balancer } from 'quorate/balancer';

/** A simulation setup: servers with one queue each, and independent clients. */
export interface Queueing {
  /** The mean service time of each server in milliseconds, excluding queueing. */
  readonly serviceMs: Readonly<Record<string, number>>;
  readonly clients: number;
  /** The combined rate of all clients. */
  readonly requestsPerSecond: number;
  readonly requests: number;
  readonly seed: number;
}

/** The random source and clock for a client's balancer. */
export interface Means {
  readonly random: () => number;
  readonly now: () => number;
}

/** Latencies in milliseconds, excluding the first tenth of the requests as warm-up. */
export interface Waits {
  readonly mean: number;
  readonly p99: number;
}

/**
 * Simulates Poisson arrivals with exponential service times. Each server handles one request at a time, in order. The
 * same seed gives the same arrivals and work per request, whichever server is picked.
 */
export function simulate(given: Queueing, make: (nodes: readonly string[], means: Means) => Balancer): Waits {
  const clock = new VirtualClock();
  const nodes = Object.keys(given.serviceMs);
  const work = seededRandom(given.seed);
  const exponential = (mean: number): number => -mean * Math.log(1 - work());
  const now = (): number => clock.now();
  const balancers = Array.from({ length: given.clients }, (_, client) =>
    make(nodes, { random: seededRandom(given.seed, client + 1), now }),
  );
  const freeAt = new Map(nodes.map((node) => [node, 0]));
  const waits: number[] = [];
  for (let i = 0; i < given.requests; i++) {
    clock.advance(exponential(1000 / given.requestsPerSecond));
    const balancer = balancers[Math.floor(work() * given.clients)]!;
    const amount = exponential(1);
    const { node, done } = balancer.pick();
    const end = Math.max(now(), freeAt.get(node)!) + amount * given.serviceMs[node]!;
    freeAt.set(node, end);
    clock.after(end - now(), done);
    if (i >= given.requests / 10) waits.push(end - now());
  }
  waits.sort((a, b) => a - b);
  return {
    mean: waits.reduce((a, b) => a + b) / waits.length,
    p99: waits[Math.floor(waits.length * 0.99)]!,
  };
}
