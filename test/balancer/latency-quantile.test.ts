import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { LatencyQuantile, PeakEwma, type Balancer } from 'quorate/balancer';
import { VirtualClock } from 'quorate/testing';
import { updateQuantile } from '../../src/balancer/latency-quantile.ts';
import { budget } from '../support/budget.ts';
import { latencySuite } from './latency-suite.ts';

latencySuite(
  'LatencyQuantile',
  (nodes, options) => new LatencyQuantile(nodes, options),
  (known, latency, elapsed, decayMs) => updateQuantile(known, latency, Math.exp(-elapsed / decayMs), 0.95),
);

/** Each distribution is defined by its inverse CDF. */
const distributions: readonly { name: string; inverse: (p: number) => number }[] = [
  { name: 'uniform', inverse: (p) => p },
  { name: 'exponential', inverse: (p) => -Math.log(1 - p) },
  { name: 'exponential in microseconds', inverse: (p) => -Math.log(1 - p) / 1000 },
  { name: 'Pareto with infinite variance', inverse: (p) => (1 - p) ** (-1 / 1.5) },
  { name: 'log-logistic', inverse: (p) => Math.sqrt(p / (1 - p)) },
  { name: 'one in ten ten times as slow', inverse: (p) => (p < 0.9 ? 1 + p / 5 : 10 + 20 * (p - 0.9)) },
];

describe('the estimate of a quantile', () => {
  const cases = distributions.flatMap((distribution) =>
    budget([0.5, 0.95], [0.5, 0.9, 0.95, 0.99]).map((quantile) => ({ ...distribution, quantile })),
  );

  it.each(cases)('converges to the $quantile quantile of $name (bias under 5%, p95 error about 25%)', (given) => {
    const { quantile, inverse } = given;
    const errors: number[] = [];
    for (let seed = 1; seed <= 20; seed++) {
      const random = seededRandom(seed);
      const estimate = { latency: 0, requests: 0 };
      for (let i = 0; i < 5000; i++) {
        updateQuantile(estimate, inverse(random()), 1, quantile);
        if (i >= 3000 && i % 20 === 0) errors.push(Math.log(estimate.latency / inverse(quantile)));
      }
    }
    const off = errors.map(Math.abs).sort((a, b) => a - b);
    const mean = errors.reduce((a, b) => a + b) / errors.length;
    // The 0.9 quantile of the last distribution lies in a gap: any value from 1.2 to 10 is correct.
    if (given.name.startsWith('one') && quantile === 0.9) return;
    expect(Math.abs(mean)).toBeLessThan(0.05);
    expect(off[Math.floor(off.length * 0.95)]).toBeLessThan(0.28);
  });

  it('is scale-invariant', () => {
    const random = seededRandom(1);
    const small = { latency: 0, requests: 0 };
    const large = { latency: 0, requests: 0 };
    for (let i = 0; i < 1000; i++) {
      const latency = -Math.log(1 - random());
      updateQuantile(small, latency, 1, 0.95);
      updateQuantile(large, latency * 2 ** 20, 1, 0.95);
      expect(large.latency).toBe(small.latency * 2 ** 20);
    }
  });

  it('equals the latency when all samples are equal', () => {
    const estimate = { latency: 0, requests: 0 };
    for (let i = 0; i < 1000; i++) {
      updateQuantile(estimate, 7, 1, 0.95);
      expect(estimate.latency).toBe(7);
    }
  });

  it.each(budget([1], [1, 2, 3]))(
    'adapts to a tenfold latency rise within 60 requests, and to a fall within 1000 (seed %d)',
    (seed) => {
      const random = seededRandom(seed);
      const estimate = { latency: 0, requests: 0 };
      const latency = (): number => 0.5 + random();
      const requestsUntil = (scale: number, reached: () => boolean): number => {
        for (let i = 0; ; i++) {
          if (reached()) return i;
          updateQuantile(estimate, scale * latency(), 1, 0.95);
        }
      };
      for (let i = 0; i < 2000; i++) updateQuantile(estimate, latency(), 1, 0.95);
      expect(requestsUntil(10, () => estimate.latency > 10)).toBeLessThan(60);
      for (let i = 0; i < 2000; i++) updateQuantile(estimate, 10 * latency(), 1, 0.95);
      expect(requestsUntil(1, () => estimate.latency < 2)).toBeLessThan(1000);
    },
  );

  it('jumps to the new sample once the old estimate has decayed', () => {
    const estimate = { latency: 0, requests: 0 };
    for (let i = 0; i < 1000; i++) updateQuantile(estimate, 1000, 1, 0.95);
    updateQuantile(estimate, 10, 1e-4, 0.95);
    expect(estimate.latency).toBe(10);
  });
});

describe('LatencyQuantile', () => {
  /** Means are 10; one in ten requests of `tail` takes 70, the others 10 / 3. */
  const latencyOf = (node: string, random: () => number): number => {
    const shape = -Math.log(1 - random()) / 4 + 0.75; // mean 1
    if (node !== 'tail') return 10 * shape;
    return (random() < 0.1 ? 70 : 10 / 3) * shape;
  };
  /** The fraction of requests that go to the `tail` node. */
  const shareOfTail = (balancer: Balancer, clock: VirtualClock, random: () => number): number => {
    let picked = 0;
    for (let i = 0; i < 20_000; i++) {
      const { node, done } = balancer.pick();
      if (node === 'tail' && i >= 10_000) picked++;
      clock.after(latencyOf(node, random), done);
      clock.advance(4);
    }
    return picked / 10_000;
  };

  it.each(budget([1], [1, 2, 3]))('seed %d: prefers nodes with lower tail latency when the means are equal', (seed) => {
    const clock = new VirtualClock();
    const options = { random: seededRandom(seed, 1), now: () => clock.now() };
    const nodes = ['tail', 'steady', 'steady too'];
    expect(shareOfTail(new LatencyQuantile(nodes, options), clock, seededRandom(seed, 2))).toBeLessThan(0.15);
    // By median, `tail` is the fastest node.
    const median = new LatencyQuantile(nodes, { ...options, quantile: 0.5 });
    expect(shareOfTail(median, clock, seededRandom(seed, 2))).toBeGreaterThan(0.4);
  });

  it('keeps using a node after a single very slow response', () => {
    const run = (make: (options: { random: () => number; now: () => number }) => Balancer): number => {
      const clock = new VirtualClock();
      const balancer = make({ random: seededRandom(1), now: () => clock.now() });
      let picked = 0;
      let slowRequest = Infinity;
      for (let i = 0; i < 5000; i++) {
        const { node, done } = balancer.pick();
        if (i >= 1000 && node === 'a') slowRequest = Math.min(slowRequest, i);
        if (i >= 2500 && node === 'a') picked++; // the slow response has arrived by now
        clock.after(i === slowRequest ? 5000 : node === 'a' ? 9 : 10, done);
        clock.advance(5);
      }
      return picked / 2500;
    };
    expect(run((options) => new LatencyQuantile(['a', 'b'], options))).toBeGreaterThan(0.3);
    expect(run((options) => new PeakEwma(['a', 'b'], options))).toBeLessThan(0.05);
  });

  it.each([0, 1, NaN])('refuses a quantile of %d', (quantile) => {
    expect(() => new LatencyQuantile([], { quantile })).toThrow(
      `quantile is ${quantile}; it must be a number from 0.01 to 0.9999`,
    );
  });
});
