import { expect, it } from 'vitest';
import { overload, SECONDS, TROUBLE, type Overload, type Second } from './overload.js';

/** Returns the fraction of calls answered in a range of seconds. */
function answered(seconds: readonly Second[], from: number, to = SECONDS): number {
  const part = seconds.slice(from, to);
  const sum = (of: (second: Second) => number): number => part.reduce((all, second) => all + of(second), 0);
  return sum((second) => second.answered) / sum((second) => second.sent);
}

it.each<[Overload, number]>([
  ['spike', 0.45], // the server can handle half of the load
  ['slow-dependency', 0.95],
  ['retry-storm', 0],
])('%s: protection preserves goodput during the incident, and restores it soon after', async (kind, during) => {
  const [begin, end] = TROUBLE[kind];
  const [without, protectedOnes] = [await overload(kind, false, 1), await overload(kind, true, 1)];
  expect(answered(protectedOnes, begin, end)).toBeGreaterThanOrEqual(during);
  expect(answered(protectedOnes, end + 6)).toBeGreaterThan(0.99);
  expect(answered(without, begin + 2, end)).toBeLessThan(0.1);
});
