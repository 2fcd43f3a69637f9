import { expect, it } from 'vitest';
import { overload, SECONDS, TROUBLE, type Overload, type Second } from './overload.js';

/** The part of calls that had an answer in these seconds. */
function answered(seconds: readonly Second[], from: number, to = SECONDS): number {
  const part = seconds.slice(from, to);
  const sum = (of: (second: Second) => number): number => part.reduce((all, second) => all + of(second), 0);
  return sum((second) => second.answered) / sum((second) => second.sent);
}

it.each<[Overload, number]>([
  ['spike', 0.45], // the server bears half of what comes
  ['slow-dependency', 0.95],
  ['retry-storm', 0],
])('%s: with protection most calls that can have an answer get one, and all soon after it', async (kind, during) => {
  const [begin, end] = TROUBLE[kind];
  const [without, protectedOnes] = [await overload(kind, false, 1), await overload(kind, true, 1)];
  expect(answered(protectedOnes, begin, end)).toBeGreaterThanOrEqual(during);
  expect(answered(protectedOnes, end + 6)).toBeGreaterThan(0.99);
  expect(answered(without, begin + 2, end)).toBeLessThan(0.1);
});
