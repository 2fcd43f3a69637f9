import { expect, it } from 'vitest';
import { Cluster } from './cluster.ts';

const NODES = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

/** Measures the cost of a commit, up to the point where every participant knows the decision. */
function costsOf(size: number, failures: number): { messages: number; delays: number; forcedWrites: number } {
  const participants = NODES.slice(0, size);
  const cluster = new Cluster(participants, { acceptors: participants.slice(0, 2 * failures + 1) });
  cluster.commit('a', participants);
  let [messages, delays] = [0, 0];
  let forcedWrites = 0;
  while (Object.keys(cluster.ends).length < size) {
    forcedWrites = cluster.forcedWrites; // excludes the last round, in which participants record the outcome
    messages += cluster.round().length;
    delays++;
  }
  expect(cluster.decided).toEqual(['committed']);
  return { messages, delays, forcedWrites };
}

it.each([
  [5, 1],
  [3, 1],
  [5, 2],
  [7, 3],
])('a commit with %i participants, tolerating %i failures, has the cost stated in the paper', (n, f) => {
  expect(costsOf(n, f)).toEqual({ messages: n * (f + 3) - 3, delays: 4, forcedWrites: n + f + 1 });
});
