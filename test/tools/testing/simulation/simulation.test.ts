import { expect, it } from 'vitest';
import {
  InvariantViolation,
  nemesis,
  shrink,
  type SentMessage,
  type TimedFault,
  type TraceEvent,
} from '../../../../src/entries/testing.ts';
import { Probes } from './probe.ts';
import { nodes, NOISY, busyRun } from './simulation-setup.ts';

it('a simulation calls `onEvent` for every step and fault', () => {
  const events: TraceEvent[] = [];
  const { simulation } = busyRun(1, (event) => events.push(event));
  const inputs = ['message', 'command', 'stored', 'peer', 'wake'];
  expect(events.filter(({ what }) => inputs.includes(what.type))).toHaveLength(simulation.steps);
  for (const type of ['crash', 'pause', 'stall', 'start']) expect(events.map(({ what }) => what.type)).toContain(type);
});

it('`describeRecent` lists the last 100 events, oldest first', () => {
  const events: TraceEvent[] = [];
  const { simulation } = busyRun(1, (event) => events.push(event));
  const lines = simulation.describeRecent().split('\n');
  expect(lines).toHaveLength(100);
  const last = events.slice(-100);
  expect(lines.map((line) => line.split(' ').slice(0, 2).join(' '))).toEqual(
    last.map(({ at, node }) => `${at.toFixed(3)} ${node}`),
  );
});

it('a simulation stops at the first step that violates an invariant', () => {
  const probes = new Probes();
  probes.checked = (host) => {
    if (host.state().inputs.length === 3) throw new InvariantViolation('three are too many');
  };
  for (let i = 0; i < 5; i++) probes.command('a', { type: 'wakeAt', at: Infinity });
  expect(() => probes.simulation.run(10)).toThrow('three are too many');
  expect(probes.simulation.steps).toBe(3);
});

it('a simulation throws when a machine never stops producing effects', () => {
  const probes = new Probes();
  probes.command('a', { type: 'spin' });
  expect(() => probes.simulation.run(10)).toThrow('a keeps producing effects');
});

it('`heal` cancels future faults and restarts crashed nodes', () => {
  const fault = { type: 'crash', node: 'a', downMs: 10 } as const;
  const probes = new Probes({ faults: [{ at: 50, fault }] });
  probes.simulation.fault({ type: 'crash', node: 'b', downMs: 10_000 });
  probes.simulation.run(10);
  probes.simulation.heal();
  probes.simulation.run(100);
  expect([probes.starts.get('a'), probes.starts.get('b')]).toEqual([1, 2]);
});

it("a simulation calls `onSend` with each message's send and arrival times", () => {
  const sent: SentMessage[] = [];
  const probes = new Probes({ onSend: (message) => sent.push(message) }, { latencyMs: [3, 3] });
  probes.simulation.run(1);
  probes.send('a', 'b', 'hello');
  probes.simulation.run(1);
  expect(sent).toEqual([{ at: 1, from: 'a', to: 'b', message: 'hello', arrivesAt: 4 }]);
});

it('`onSend` receives `arrivesAt: null` for a message that the simulated network drops', () => {
  const arrivals: (number | null)[] = [];
  const probes = new Probes({ onSend: ({ arrivesAt }) => arrivals.push(arrivesAt) }, { loss: 1 });
  probes.send('a', 'b', 'lost');
  probes.simulation.run(1);
  probes.simulation.fault({ type: 'cut', links: [['b', 'c']], ms: 10 });
  probes.send('b', 'c', 'cut off');
  probes.simulation.run(1);
  expect(arrivals).toEqual([null, null]);
});

it('`recover` restarts only the given node before its downtime ends', () => {
  const probes = new Probes();
  for (const node of ['a', 'b']) probes.simulation.fault({ type: 'crash', node, downMs: 1000 });
  probes.simulation.recover('a');
  expect([probes.host('a').up, probes.host('b').up]).toEqual([true, false]);
});

it('an early recovery from one crash does not shorten the downtime of the next', () => {
  const probes = new Probes();
  probes.simulation.fault({ type: 'crash', node: 'a', downMs: 10 });
  probes.simulation.recover('a');
  probes.simulation.fault({ type: 'crash', node: 'a', downMs: 100 });
  probes.simulation.run(50);
  expect(probes.host('a').up).toBe(false);
});

it('a simulation does not recover a node whose disk is lost', () => {
  const probes = new Probes();
  probes.simulation.fault({ type: 'crash', node: 'a', downMs: Infinity });
  probes.simulation.recover('a');
  expect(probes.host('a').up).toBe(false);
});

it("a simulation notifies a crashed node's peer in about half of all runs", () => {
  let hints = 0;
  for (let seed = 1; seed <= 200; seed++) {
    const probes = new Probes({ seed });
    probes.simulation.run(100);
    const before = probes.times('b', 'peer').length;
    probes.simulation.fault({ type: 'crash', node: 'a', downMs: Infinity });
    probes.simulation.run(100);
    hints += probes.times('b', 'peer').length - before;
  }
  expect(hints).toBeGreaterThan(70);
  expect(hints).toBeLessThan(130);
});

it('a simulation sends no peer notifications when `peerNotices` is false', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const probes = new Probes({ seed, peerNotices: false });
    probes.simulation.fault({ type: 'crash', node: 'a', downMs: 10 });
    probes.simulation.run(100);
    expect(probes.times('b', 'peer')).toEqual([]);
  }
});

it('a simulation rejects a negative `seed`', () => {
  expect(() => new Probes({ seed: -1 })).toThrow(/seed/);
});

it('`shrink` keeps only the list elements that are needed to reproduce a failure', () => {
  const items = Array.from({ length: 100 }, (_, i) => i);
  expect(shrink(items, (some) => some.includes(13) && some.includes(77))).toEqual([13, 77]);
});

it('`shrink` returns a list that still fails when its budget runs out', () => {
  const items = Array.from({ length: 100 }, (_, i) => i);
  let calls = 0;
  const fails = (some: readonly number[]): boolean => {
    calls++;
    return some.includes(13) && some.includes(77);
  };
  expect(fails(shrink(items, fails, 5))).toBe(true);
  expect(calls).toBe(6);
});

it('a simulation produces the same trace after its faults are round-tripped through JSON', () => {
  const faults = nemesis({ seed: 7, nodes, durationMs: 5000, weights: { lostDiskEveryMs: Infinity } });
  const again = JSON.parse(JSON.stringify(faults)) as TimedFault[];
  const traces = [faults, again].map((list) => {
    const probes = new Probes({ faults: list }, NOISY);
    for (let i = 0; i < 50; i++) probes.send('a', 'b', `${i}`);
    probes.simulation.run(5000);
    return probes.simulation.trace;
  });
  expect(traces[0]).toBe(traces[1]);
});

it.each(['cut', 'clog'] as const)('`mend` restores only the given links of a %s', (type) => {
  const probes = new Probes({ nodes: [...'abcd'] });
  const links = [...'bcd'].map((from) => [from, 'a'] as const);
  probes.simulation.fault({ type, links, ms: 50 });
  probes.simulation.mend(links.slice(1));
  for (const [from] of links) probes.send(from, 'a', from);
  probes.simulation.run(49);
  expect(probes.texts('a')).toEqual(['c', 'd']);
});

it('`setConditions` keeps unspecified conditions, and messages to unknown nodes are dropped', () => {
  const arrivals: unknown[] = [];
  const probes = new Probes({ onSend: ({ arrivesAt }) => arrivals.push(arrivesAt) }, { delayed: 1, delayMs: [7, 7] });
  probes.simulation.setConditions({ duplication: 1 });
  for (const to of ['b', 'stranger']) probes.send('a', to, 'hello');
  probes.simulation.run(10);
  expect(arrivals).toEqual([8, 8, null]);
});
