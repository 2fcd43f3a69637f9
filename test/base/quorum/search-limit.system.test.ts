import { expect, it } from 'vitest';
import { choose, disjointQuorums, dual } from '../../../src/entries/quorum.js';

it('disjointQuorums gives up with an error where it would have to remember too much', () => {
  // Every member in several overlapping parts: few assignments leave the same to be decided.
  const ids = [...'abcdefghijklmnopqrst'];
  const overlapping = ids.map((_, i) => choose(2, ...[0, 1, 2].map((k) => ids[(i * 3 + k * k * 7) % 20]!)));
  const mixed = choose(10, ...overlapping);
  expect(() => disjointQuorums(mixed, dual(mixed))).toThrow(expect.objectContaining({ code: 'quorums-too-complex' }));
});
