import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { RoundRobin } from 'quorate/balancer';
import { balancerSuite, events, pickable, play, withEqualWeights } from './balancer-suite.ts';

balancerSuite('RoundRobin', {
  make: (nodes, random) => new RoundRobin(nodes, { random }),
  context: () => undefined,
  weighted: true,
  lag: () => 3,
});

describe('RoundRobin', () => {
  const picks = (balancer: RoundRobin, count: number): string =>
    Array.from({ length: count }, () => balancer.pick().node).join('');

  it('cycles through the nodes in order', () => {
    expect(picks(new RoundRobin(['a', 'b', 'c']), 7)).toBe('abcabca');
  });

  it('interleaves unequal weights as nginx does', () => {
    expect(picks(new RoundRobin({ a: 5, b: 1, c: 1 }), 14)).toBe('aabacaaaabacaa');
  });

  it('reuses the same lease object instead of allocating', () => {
    const balancer = new RoundRobin(['a']);
    expect(balancer.pick()).toBe(balancer.pick());
  });

  it('continues after the last picked node when nodes are added or removed', async () => {
    await fc.assert(
      fc.property(events.map(withEqualWeights), (list) => {
        expect(play(new RoundRobin(), list, () => undefined)).toEqual(naive(list));
      }),
    );
  });

  it('starts at a random node when `random` is given', () => {
    const first = Array.from({ length: 400 }, (_, seed) =>
      picks(new RoundRobin(['a', 'b', 'c', 'd'], { random: seededRandom(seed) }), 1),
    );
    for (const node of 'abcd') expect(first.filter((pick) => pick === node).length).toBeGreaterThan(60);
  });
});

/** The reference model: picks the node that was added next after the last pick, wrapping around to the oldest. */
function naive(list: Parameters<typeof play>[1]): (string | null)[] {
  const addedAt = new Map<string, number>();
  const candidates = pickable(list);
  const found: (string | null)[] = [];
  let last = -1;
  list.forEach((event, time) => {
    if (event.type === 'add' && !addedAt.has(event.node)) addedAt.set(event.node, time);
    if (event.type === 'remove') addedAt.delete(event.node);
    if (event.type !== 'pick') return;
    const nodes = candidates[found.length]!.sort((a, b) => addedAt.get(a)! - addedAt.get(b)!);
    const next = nodes.find((node) => addedAt.get(node)! > last) ?? nodes[0];
    if (next !== undefined) last = addedAt.get(next)!;
    found.push(next ?? null);
  });
  return found;
}
