import { expect, it } from 'vitest';
import { Cluster } from './cluster.js';

const NODES = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

/** What it takes until every participant knows that the transaction is committed. */
function costsOf(size: number, failures: number): { messages: number; delays: number; forcedWrites: number } {
  const participants = NODES.slice(0, size);
  const cluster = new Cluster(participants, { acceptors: participants.slice(0, 2 * failures + 1) });
  cluster.commit('a', participants);
  let [messages, delays] = [0, 0];
  let forcedWrites = 0;
  while (Object.keys(cluster.ends).length < size) {
    forcedWrites = cluster.forcedWrites; // those of the last round are of participants that end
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
])('commits %i participants that survive %i failures in as many steps as the paper says', (n, f) => {
  expect(costsOf(n, f)).toEqual({ messages: n * (f + 3) - 3, delays: 4, forcedWrites: n + f + 1 });
});
