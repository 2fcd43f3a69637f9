import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { LeastOutstanding, type Balancer } from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { balancerSuite, events, play, withEqualWeights } from './balancer-suite.ts';
import { haproxyLoad, leastBy, playNaive } from './naive-nodes.ts';

balancerSuite('LeastOutstanding', {
  make: (nodes, random) => new LeastOutstanding(nodes, { random }),
  context: () => undefined,
  weighted: true,
  lag: () => 4,
});

describe('LeastOutstanding', () => {
  const picks = (balancer: Balancer, count: number): string =>
    Array.from({ length: count }, () => balancer.pick().node).join('');

  it('matches a linear scan that starts after the last pick, under random node changes', async () => {
    const start = fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true });
    await fc.assert(
      fc.property(events.map(withEqualWeights), start, (list, at) => {
        let last = -1;
        const naive = playNaive(list, (nodes) => {
          const next = last === -1 ? Math.floor(at * nodes.length) : nodes.findIndex(({ came }) => came > last);
          const from = Math.max(next, 0);
          const picked = leastBy([...nodes.slice(from), ...nodes.slice(0, from)], haproxyLoad);
          last = picked.came;
          return picked;
        });
        expect(play(new LeastOutstanding([], { random: () => at }), list, () => undefined)).toEqual(naive);
      }),
      { numRuns: budget(300, 1000) },
    );
  });

  it.each([1, 2, 3, 8, 9, 31, budget(130, 1000)])('cycles through %d nodes from any starting point', (count) => {
    const names = Array.from({ length: count }, (_, i) => i);
    for (const at of [0, 0.3, 0.5, 0.999]) {
      const balancer = new LeastOutstanding(names.map(String), { random: () => at });
      const start = Math.floor(at * count);
      const round = names.map((i) => `${(start + i) % count}`);
      for (const i of names) expect(balancer.pick().node).toBe(round[i]);
      for (const i of names) expect(balancer.pick().node).toBe(round[i]);
    }
  });

  it('avoids a node that is busy with a slow request', () => {
    const balancer = new LeastOutstanding(['a', 'b', 'c'], { random: () => 0 });
    const slow = balancer.pick();
    expect(slow.node).toBe('a');
    for (const node of 'bcbcbc') {
      const lease = balancer.pick();
      expect(lease.node).toBe(node);
      lease.done();
    }
    slow.done();
    expect(picks(balancer, 3)).toBe('abc');
  });

  it('distributes long-running requests by weight', () => {
    const balancer = new LeastOutstanding([['a', 3], 'b'], { random: () => 0 });
    expect(picks(balancer, 400).replaceAll('a', '')).toHaveLength(100);
  });

  it('chooses its random starting node once, at the first pick', () => {
    let draws = 0;
    const balancer = new LeastOutstanding([], { random: () => (draws++, 0.5) });
    for (const node of 'abcd') balancer.add(node);
    expect(balancer.pick().node).toBe('c');
    balancer.add('e');
    expect([picks(balancer, 4), draws]).toEqual(['deab', 1]);
  });
});

/**
 * Simulates independent clients that start at the same time, each with `each` requests in flight. Requests finish in
 * order and are replaced by new requests. Returns the peak load of any server, relative to its fair share.
 */
function peakLoadRatio(make: (client: number) => Balancer, clients: number, each: number, rounds: number): number {
  const inFlight = new Map<string, number>();
  let worst = 0;
  const balancers = Array.from({ length: clients }, (_, i) => make(i));
  const send = (balancer: Balancer): (() => void) => {
    const { node, done } = balancer.pick();
    const count = (inFlight.get(node) ?? 0) + 1;
    inFlight.set(node, count);
    worst = Math.max(worst, count);
    return () => {
      done();
      inFlight.set(node, inFlight.get(node)! - 1);
    };
  };
  let open = Array.from({ length: each }, () => balancers.map(send)).flat();
  for (let round = 0; round < rounds; round++) {
    const next: (() => void)[] = [];
    open.forEach((done, i) => {
      done();
      next.push(send(balancers[i % clients]!));
    });
    open = next;
  }
  return worst / ((clients * each) / servers.length);
}

const servers = Array.from({ length: 20 }, (_, i) => `server-${i}`);

describe('100 clients that start together against 20 servers', () => {
  const seeds = [1, 2, 3, 4, 5];
  const scattered = (seed: number) => (client: number) =>
    new LeastOutstanding(servers, { random: seededRandom(seed, client) });
  const together = (): Balancer => new LeastOutstanding(servers, { random: () => 0 });

  it.each(seeds)('seed %d: with one request per client, no server exceeds 3 times its share', (seed) => {
    expect(peakLoadRatio(scattered(seed), 100, 1, 0)).toBeLessThan(3);
    expect(peakLoadRatio(scattered(seed), 100, 1, 50)).toBeLessThan(3);
  });

  it.each(seeds)('seed %d: with 5 requests per client, no server exceeds twice its share', (seed) => {
    expect(peakLoadRatio(scattered(seed), 100, 5, 50)).toBeLessThan(2);
  });

  it('all clients hit the same servers when they share a starting point', () => {
    expect(peakLoadRatio(together, 100, 1, 0)).toBe(20); // the first server has all 100, its share is 5
    expect(peakLoadRatio(together, 100, 1, 50)).toBe(20);
    expect(peakLoadRatio(together, 100, 5, 50)).toBe(4); // five servers have all 500
  });
});

it.each([...'bcdefg'])('LeastOutstanding picks %s when it is the only idle server of seven', (idle) => {
  const balancer = new LeastOutstanding([...'abcdefg'], { random: () => 0 });
  for (const node of balancer.nodes) if (node !== idle) balancer.pickNode(node);
  expect(balancer.pick().node).toBe(idle);
});
