import { expect, it } from 'vitest';
import { overload, SECONDS, INCIDENT_SECONDS, type Overload, type SecondStats } from './overload.ts';

/** Returns the fraction of calls answered in a range of seconds. */
function successRate(seconds: readonly SecondStats[], from: number, to = SECONDS): number {
  const part = seconds.slice(from, to);
  const sum = (of: (second: SecondStats) => number): number => part.reduce((all, second) => all + of(second), 0);
  return sum((second) => second.answered) / sum((second) => second.sent);
}

it.each<[Overload, number]>([
  ['spike', 0.45], // the server can handle half of the load
  ['slow-dependency', 0.95],
  ['retry-storm', 0],
])('%s: protection preserves goodput during the incident, and restores it soon after', async (kind, during) => {
  const [begin, end] = INCIDENT_SECONDS[kind];
  const [without, withProtection] = [await overload(kind, false, 1), await overload(kind, true, 1)];
  expect(successRate(withProtection, begin, end)).toBeGreaterThanOrEqual(during);
  expect(successRate(withProtection, end + 6)).toBeGreaterThan(0.99);
  expect(successRate(without, begin + 2, end)).toBeLessThan(0.1);
});
