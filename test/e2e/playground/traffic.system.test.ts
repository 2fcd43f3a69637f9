import { expect, it } from 'vitest';
import { Traffic } from '../../../examples/playground/balancing/traffic.ts';

it('a slow server hurts the p99 latency of round robin most, and of peak EWMA least', () => {
  const traffic = new Traffic(1);
  traffic.run(20_000);
  const [roundRobin, leastOutstanding, peakEwma] = traffic.services.map((service) => service.measure().p99Ms);
  expect(roundRobin).toBeGreaterThan(2 * leastOutstanding!);
  expect(leastOutstanding).toBeGreaterThan(2 * peakEwma!);
});
