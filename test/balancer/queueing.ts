import { seededRandom } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import type { Balancer } from 'quorate/balancer';

/** A simulation setup: servers with one queue each, and independent clients. */
export interface QueueingScenario {
  /** The mean service time of each server in milliseconds, excluding queueing. */
  readonly serviceMs: Readonly<Record<string, number>>;
  readonly clients: number;
  /** The combined rate of all clients. */
  readonly requestsPerSecond: number;
  readonly requests: number;
  readonly seed: number;
}

/** The random source and clock for a client's balancer. */
export interface ClientEnv {
  readonly random: () => number;
  readonly now: () => number;
}

/** Latencies in milliseconds, excluding the first tenth of the requests as warm-up. */
export interface SimulatedLatencies {
  readonly mean: number;
  readonly p99: number;
}

/**
 * Simulates Poisson arrivals with exponential service times. Each server handles one request at a time, in order. The
 * same seed gives the same arrivals and work per request, whichever server is picked.
 */
export function simulate(
  scenario: QueueingScenario,
  make: (nodes: readonly string[], env: ClientEnv) => Balancer,
): SimulatedLatencies {
  const clock = new VirtualClock();
  const nodes = Object.keys(scenario.serviceMs);
  const work = seededRandom(scenario.seed);
  const exponential = (mean: number): number => -mean * Math.log(1 - work());
  const now = (): number => clock.now();
  const balancers = Array.from({ length: scenario.clients }, (_, client) =>
    make(nodes, { random: seededRandom(scenario.seed, client + 1), now }),
  );
  const freeAt = new Map(nodes.map((node) => [node, 0]));
  const waits: number[] = [];
  for (let i = 0; i < scenario.requests; i++) {
    clock.advance(exponential(1000 / scenario.requestsPerSecond));
    const balancer = balancers[Math.floor(work() * scenario.clients)]!;
    const amount = exponential(1);
    const { node, done } = balancer.pick();
    const end = Math.max(now(), freeAt.get(node)!) + amount * scenario.serviceMs[node]!;
    freeAt.set(node, end);
    clock.after(end - now(), done);
    if (i >= scenario.requests / 10) waits.push(end - now());
  }
  waits.sort((a, b) => a - b);
  return {
    mean: waits.reduce((a, b) => a + b) / waits.length,
    p99: waits[Math.floor(waits.length * 0.99)]!,
  };
}
