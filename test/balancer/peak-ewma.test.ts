import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { PeakEwma } from 'quorate/balancer';
import { VirtualClock } from 'quorate/testing';
import { latencySuite } from './latency-suite.ts';

latencySuite(
  'PeakEwma',
  (nodes, options) => new PeakEwma(nodes, options),
  (known, latency, elapsed, decayMs) => {
    const weight = Math.exp(-elapsed / decayMs);
    if (latency > known.latency) known.latency = latency;
    else known.latency = known.latency * weight + latency * (1 - weight);
  },
);

describe('PeakEwma', () => {
  /** Sends requests one at a time, and returns how many went to node a. Node b always takes 10 ms. */
  const serve = (balancer: PeakEwma, wait: (ms: number) => void, count: number, latency: number): number => {
    let picked = 0;
    for (let i = 0; i < count; i++) {
      const { node, done } = balancer.pick();
      if (node === 'a') picked++;
      wait(node === 'a' ? latency : 10);
      done();
    }
    return picked;
  };

  it('avoids a node after one slow response, and returns to it as its average decays', () => {
    let now = 0;
    const balancer = new PeakEwma(['a', 'b'], { random: seededRandom(1), now: () => now });
    const toA = (count: number, latency: number): number => serve(balancer, (ms) => (now += ms), count, latency);
    toA(20, 5);
    expect(toA(20, 5)).toBe(20);
    expect(toA(50, 2000)).toBe(1);
    expect(toA(5000, 5)).toBe(0); // b takes 10, and 10 s x ln 200 are 53 s
    expect(toA(2000, 5)).toBeGreaterThan(500);
  });

  it('defaults `decayMs` and `failureLatencyMs` to 10 s', () => {
    let now = 0;
    const balancer = new PeakEwma(['a', 'b'], { random: seededRandom(1), now: () => now });
    const [a, b] = [balancer.pick(), balancer.pick()];
    a.done({ failed: true });
    now += 100;
    b.done();
    // The failure counts as 10 s, which takes 46 s to decay to 100 ms.
    now += 45_000;
    let pick = balancer.pick();
    expect(pick.node).toBe(b.node);
    now += 100;
    pick.done();
    now += 900;
    pick = balancer.pick();
    expect(pick.node).toBe(b.node);
  });
});

it('PeakEwma picks a new server again if its first request was aborted immediately', () => {
  const balancer = new PeakEwma(['a', 'b'], { random: seededRandom(1), now: () => 0 });
  balancer.pickNode('a')!.done();
  balancer.pickNode('b')!.done({ aborted: true });
  expect(balancer.pick().node).toBe('b');
});

describe('an aborted request', () => {
  it.each([
    ['does not make a slow server look fast if aborted early', 1, 'b'],
    ['makes a server look slow if aborted late', 1000, 'b'],
  ])('%s', (_, ms, expected) => {
    const clock = new VirtualClock();
    const balancer = new PeakEwma(['a', 'b'], { now: () => clock.now(), decayMs: 1e9 });
    const take = (node: string, latency: number, aborted = false): void => {
      const { done } = balancer.pickNode(node)!;
      clock.advance(latency);
      done({ aborted });
    };
    take('a', ms === 1 ? 100 : 10);
    take('b', 50);
    take('a', ms, true);
    expect(balancer.pick().node).toBe(expected);
  });
});

it.each([
  ['as twice as slow as the slowest', 50, 1, 100],
  ['as taking 10 s if no server has an estimate', 0, 1, 10_000],
  ['as taking at most 10 s after many failures', 50, 20, 10_000],
])('PeakEwma rates a new server that fails %s', (_, slowestMs, failures, expectedMs) => {
  const winnerAgainst = (rivalMs: number): string => {
    let now = 0;
    const balancer = new PeakEwma(['old', 'new', 'rival'], { now: () => now, decayMs: 1e6 });
    const send = (node: string, latencyMs: number, failed: boolean): void => {
      const { done } = balancer.pickNode(node)!;
      now += latencyMs;
      done({ failed });
    };
    if (slowestMs > 0) send('old', slowestMs, false);
    for (let i = 0; i < failures; i++) send('new', 1, true);
    send('rival', rivalMs, false);
    balancer.remove('old');
    return balancer.pick().node;
  };
  expect([0.9 * expectedMs, 1.1 * expectedMs].map(winnerAgainst)).toEqual(['rival', 'new']);
});

it.each([
  ['keeps a fast server after one failure', [1], {}, 'fast'],
  ['counts concurrent failures once', [8], {}, 'fast'],
  ['leaves a fast server after consecutive failures', [1, 1, 1], {}, 'slow'],
  ['applies an explicit `failureLatencyMs` to the first failure', [1], { failureLatencyMs: 1000 }, 'slow'],
])('PeakEwma %s', (_, batches, options, expected) => {
  let now = 0;
  const balancer = new PeakEwma(['fast', 'slow'], { random: seededRandom(1), now: () => now, ...options });
  const send = (node: string, length: number, latencyMs: number, failed: boolean): void => {
    const leases = Array.from({ length }, () => balancer.pickNode(node)!);
    now += latencyMs;
    for (const { done } of leases) done({ failed });
  };
  send('fast', 1, 10, false);
  send('slow', 1, 50, false);
  for (const length of batches) send('fast', length, 1, true);
  expect(balancer.pick().node).toBe(expected);
});

it.each([
  ['keeps a busy server that fails one request in 100', 100, 'fast'],
  ['leaves a busy server that fails one request in five', 5, 'slow'],
])('PeakEwma %s', (_, period, expected) => {
  let now = 0;
  const balancer = new PeakEwma(['fast', 'slow'], { random: seededRandom(1), now: () => now });
  const send = (node: string, latencyMs: number, failed: boolean): void => {
    const { done } = balancer.pickNode(node)!;
    now += latencyMs;
    done({ failed });
  };
  for (let i = 1; i <= 1000; i++) send('fast', 1, i % period === 0);
  send('slow', 20, false);
  expect(balancer.pick().node).toBe(expected);
});
