import { describe, expect, it } from 'vitest';
import {
  LatencyQuantile,
  LeastConnections,
  LeastOutstanding,
  NginxLeastConnections,
  PeakEwma,
  PowerOfTwoChoices,
  RoundRobin,
  type Balancer,
} from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { catchWarnings } from '../support/warnings.ts';
import { simulate, type ClientEnv, type QueueingScenario, type SimulatedLatencies } from './queueing.ts';

const strategies: Readonly<Record<string, (nodes: readonly string[], env: ClientEnv) => Balancer>> = {
  'round robin': (nodes, env) => new RoundRobin(nodes, env),
  'least connections': (nodes) => new LeastConnections(nodes),
  'least connections of nginx': (nodes) => new NginxLeastConnections(nodes),
  'least outstanding': (nodes, env) => new LeastOutstanding(nodes, env),
  'power of two choices': (nodes, env) => new PowerOfTwoChoices(nodes, env),
  'peak EWMA': (nodes, env) => new PeakEwma(nodes, env),
  'latency quantile': (nodes, env) => new LatencyQuantile(nodes, env),
};

/** Ten servers that handle 100 requests per second, except one that is slower by the factor `times`. */
function withOneSlow(times: number): Record<string, number> {
  return Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`server ${i}`, i === 0 ? 10 * times : 10]));
}

function waitsOf(scenario: QueueingScenario): Record<string, SimulatedLatencies> {
  return Object.fromEntries(Object.entries(strategies).map(([name, make]) => [name, simulate(scenario, make)]));
}

/** Formats the results for assertion messages. */
function show(waits: Record<string, SimulatedLatencies>): string {
  return Object.entries(waits)
    .map(([name, { mean, p99 }]) => `${name} ${mean.toFixed(1)} ms, 99% within ${p99.toFixed(0)} ms`)
    .join('; ');
}

const seeds = budget([1], [1, 2, 3]);

describe('one client and ten servers, one of which is three times slower', () => {
  it.each(seeds)("seed %d: load-aware strategies have under two thirds of round robin's latency", (seed) => {
    catchWarnings();
    const { 'round robin': turns, ...others } = waitsOf({
      serviceMs: withOneSlow(3),
      clients: 1,
      requestsPerSecond: 300,
      requests: 10_000,
      seed,
    });
    for (const [name, { mean, p99 }] of Object.entries(others)) {
      expect(mean, `${name}: ${show({ 'round robin': turns!, ...others })}`).toBeLessThan((turns!.mean * 2) / 3);
      expect(p99, `${name}: ${show({ 'round robin': turns!, ...others })}`).toBeLessThan((turns!.p99 * 2) / 3);
    }
  });
});

describe('20 clients and ten servers, one of which is ten times slower and overloaded', () => {
  it.each(seeds)('seed %d: load-aware strategies avoid the slow server, and latency-aware ones do best', (seed) => {
    const waits = waitsOf({
      serviceMs: withOneSlow(10),
      clients: 20,
      requestsPerSecond: 300,
      requests: 10_000,
      seed,
    });
    const { 'round robin': turns, 'peak EWMA': average, 'latency quantile': quantile, ...counting } = waits;
    for (const { mean, p99 } of Object.values(counting)) {
      expect(mean, show(waits)).toBeLessThan(turns!.mean / 10);
      expect(p99, show(waits)).toBeLessThan(turns!.p99 / 10);
      for (const byLatency of [average!, quantile!]) {
        expect(byLatency.mean, show(waits)).toBeLessThan(mean / 2);
        expect(byLatency.p99, show(waits)).toBeLessThan(p99 / 2);
      }
    }
  });
});
