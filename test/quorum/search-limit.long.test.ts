import { expect, it } from 'vitest';
import { choose, disjointQuorums, dual, weighted } from 'quorate/quorum';
import { failureProbability, resilience } from 'quorate/quorum/analysis';

const ids = Array.from({ length: 40 }, (_, i) => `n${i}`);
// Every member is in several overlapping parts, so memoization rarely helps the search.
const parts = ids.slice(0, 20).map((_, i) => choose(2, ...[0, 1, 2].map((k) => ids[(i * 3 + k * k * 7) % 20]!)));
const mixed = choose(10, ...parts);
const manySums = weighted(ids.map((id, i) => [id, Math.floor(1e6 * (1 + Math.sqrt(i + 2)))] as const));

it.each([
  ['disjointQuorums', () => disjointQuorums(mixed, dual(mixed))],
  ['resilience', () => resilience(mixed)],
  ['failureProbability', () => failureProbability(manySums, 0.1)],
])('%s throws `quorums-too-complex` when its search would need too much memory', (_, search) => {
  expect(search).toThrow(expect.objectContaining({ code: 'quorums-too-complex' }));
});
