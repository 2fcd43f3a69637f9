import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { LeastConnections, type Lease } from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { balancerSuite, events, play } from './balancer-suite.ts';
import { haproxyLoad, leastBy, playNaive } from './naive-nodes.ts';
import { haproxyRecordings, recordedNodes, replay } from './recordings.ts';

balancerSuite('LeastConnections', {
  make: (nodes) => new LeastConnections(nodes),
  context: () => undefined,
  weighted: false, // idle nodes take turns
  lag: () => 1,
});

describe('LeastConnections', () => {
  it.each(haproxyRecordings)('picks as HAProxy does with weights $weights: $picks', (recording) => {
    expect(replay(new LeastConnections(recordedNodes(recording)), recording)).toBe(recording.picks);
  });

  it('matches a linear scan under random node changes', async () => {
    await fc.assert(
      fc.property(events, (list) => {
        expect(play(new LeastConnections(), list, () => undefined)).toEqual(
          playNaive(list, (nodes) => leastBy(nodes, haproxyLoad, ({ turn }) => turn)),
        );
      }),
      { numRuns: budget(300, 1000) },
    );
  });

  it.each([1, 2, 3, 7, 8, 9, 100, 1000])('keeps %d nodes within one request of each other', (count) => {
    const names = Array.from({ length: count }, (_, i) => `${i}`);
    const balancer = new LeastConnections(names);
    const inFlight = new Map(names.map((name) => [name, 0]));
    const open: Lease[] = [];
    for (let i = 0; i < 5 * count; i++) {
      const lease = balancer.pick();
      open.push(lease);
      inFlight.set(lease.node, inFlight.get(lease.node)! + 1);
      const all = [...inFlight.values()];
      if (i % 7 === 0 || count < 10) expect(Math.max(...all) - Math.min(...all)).toBeLessThanOrEqual(1);
    }
    for (const { done } of open) done();
    expect(Array.from({ length: count }, () => balancer.pick().node).sort()).toEqual([...names].sort());
  });

  it('distributes long-running requests by weight', () => {
    const balancer = new LeastConnections([['a', 6], ['b', 3], 'c']);
    const picks = Array.from({ length: 100 }, () => balancer.pick().node);
    expect(['a', 'b', 'c'].map((node) => picks.filter((pick) => pick === node).length)).toEqual([60, 30, 10]);
  });

  it('keeps in-flight counts across weight and availability changes', () => {
    const balancer = new LeastConnections(['a', 'b']);
    const open = Array.from({ length: 6 }, () => balancer.pick());
    balancer.setAvailable('a', false);
    expect(balancer.pick().node).toBe('b'); // b has 4 in flight
    open.find(({ node }) => node === 'a')!.done(); // a has 2 in flight
    balancer.setAvailable('a', true);
    expect([balancer.pick().node, balancer.pick().node]).toEqual(['a', 'a']); // in flight: a 4, b 4
    balancer.add('b', 10);
    expect(Array.from({ length: 30 }, () => balancer.pick().node)).not.toContain('a');
  });

  it.each([
    ['removed', (balancer: LeastConnections) => balancer.remove('a')],
    ['not available', (balancer: LeastConnections) => balancer.setAvailable('a', false)],
  ])("leaves other nodes' counts unchanged when a request ends on a node that is %s", (_, leaveOut) => {
    const balancer = new LeastConnections(['a', 'b', 'c']);
    const open = Array.from({ length: 6 }, () => balancer.pick());
    leaveOut(balancer);
    expect(balancer.pick().node).toBe('b'); // in flight: b 3, c 2
    for (const { node, done } of open) if (node === 'a') done();
    expect(balancer.pick().node).toBe('c');
  });

  it('keeps the in-flight count of a node that is removed and re-added', () => {
    const balancer = new LeastConnections(['a', 'b']);
    const old = Array.from({ length: 6 }, () => balancer.pick()).filter(({ node }) => node === 'a');
    balancer.remove('a');
    balancer.add('a');
    const picks = Array.from({ length: 2 }, () => balancer.pick().node); // in flight: a 4, b 4
    for (const { done } of old) done(); // in flight: a 1, b 4
    picks.push(...Array.from({ length: 4 }, () => balancer.pick().node));
    expect(picks.join('')).toBe('baaaab');
  });
});
