import { expect, it, onTestFinished } from 'vitest';
import { RegisterNode } from '../../../src/entries/paxos.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { createTransport } from '../../../src/entries/transport/custom.ts';
import { changes } from './node-cluster.ts';
import { ballot, ScriptedNode } from './script.ts';

const FSYNC_MS = 10;
const RUN_MS = 4000;

/**
 * Runs at least three nodes that add to one register, each with its own pause between changes. Node `a` is `distanceMs` away
 * from the others. Returns the latencies of each node's changes.
 */
async function contend(pausesMs: Record<string, number>, distanceMs = 0.25): Promise<Record<string, number[]>> {
  const clock = new VirtualClock();
  const sleep = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
  const wires: Record<string, ReturnType<typeof createTransport>> = {};
  const nodes: Record<string, RegisterNode<typeof changes>> = {};
  const ids = [...new Set([...'abc', ...Object.keys(pausesMs)])];
  for (const id of ids) {
    const transport = (wires[id] = createTransport({
      id,
      send: (packet, to) =>
        void clock.after(id === 'a' || to.id === 'a' ? distanceMs : 0.25, () => wires[to.id]?.receive(packet)),
    }));
    const journal = new MemoryJournal();
    const append = journal.append.bind(journal);
    journal.append = (records) => append(records).then(() => sleep(FSYNC_MS));
    const members = Object.fromEntries(ids.map((member) => [member, null]));
    const node = (nodes[id] = await RegisterNode.open({ transport, journal, members, changes, clock, seed: 5 }));
    onTestFinished(() => node.close());
  }
  await clock.run(2000);
  const end = clock.now() + RUN_MS;
  const sums: number[] = [];
  const write = async ([id, pauseMs]: [string, number]) => {
    const latencies: number[] = [];
    while (clock.now() < end) {
      if (pauseMs > 0) await sleep(pauseMs);
      const start = clock.now();
      sums.push(await nodes[id]!.change('visits', 'add', 1));
      latencies.push(clock.now() - start);
    }
    return [id, latencies] as const;
  };
  const [latencies] = await Promise.all([Promise.all(Object.entries(pausesMs).map(write)), clock.run(RUN_MS + 12_000)]);
  expect(sums.toSorted((x, y) => x - y)).toEqual(sums.map((_, at) => at + 1));
  return Object.fromEntries(latencies);
}

it('a lone writer needs one round trip and one fsync for each change after its first', async () => {
  const { c } = await contend({ c: 0 });
  expect(new Set(c!.slice(1))).toEqual(new Set([FSYNC_MS + 0.5]));
});

it.each([
  ['in the same rack', 0.25, 250],
  ['100 ms away', 100, 1500],
])('a node %s gets its turn while another changes the register back to back', async (_, distanceMs, limitMs) => {
  const { a, c } = await contend({ a: 500, c: 0 }, distanceMs);
  expect(Math.max(...a!)).toBeLessThan(limitMs);
  expect(c!.length).toBeGreaterThan(RUN_MS / FSYNC_MS / 2);
});

it('three nodes that change a register back to back take turns', async () => {
  const latencies = await contend({ a: 0, b: 0, c: 0 });
  expect(Math.max(...Object.values(latencies).flat())).toBeLessThan(700);
});

it('seven nodes that take turns make at least half as many changes as a lone writer', async () => {
  const latencies = await contend({ a: 0, b: 0, c: 0, d: 0, e: 0, f: 0, g: 0 });
  expect(Object.values(latencies).flat().length).toBeGreaterThan(RUN_MS / (FSYNC_MS + 0.5) / 2);
});

/** A node that has made a change, and has then received a prepare request of `b` with this claim. */
function claimedNode(waitedMs: number): ScriptedNode {
  const node = new ScriptedNode();
  node.completeChange('k', 'add', 1);
  node.receive('b', 'prepare', { key: 'k', ballot: ballot(50, 'b'), waitedMs });
  node.stored();
  node.sent();
  node.change('k', 'add', 1);
  return node;
}

it.each([
  [80, 160],
  [1e9, 1280],
])('after a claim of %i ms, a node pauses for %i ms if the other never proposes', (waitedMs, pauseMs) => {
  const node = claimedNode(waitedMs);
  node.wake(pauseMs - 1);
  expect(node.items('prepare')).toEqual([]);
  node.wake(1);
  expect(node.items('prepare')).toMatchObject([{ key: 'k', waitedMs: pauseMs }]);
  node.wake(200);
  expect(node.machine.state().contenders).toEqual({});
});

it('a pause ends when the other node proposes, and does not affect other registers', () => {
  const node = claimedNode(30);
  node.change('other', 'add', 1);
  expect(node.items('prepare')).toMatchObject([{ key: 'other' }]);
  node.receive('b', 'accept', { key: 'k', ballot: ballot(50, 'b'), value: 2, applied: {}, next: null });
  node.wake(0);
  expect(node.items('prepare')).toMatchObject([{ key: 'k' }]);
});

it('a node that claimed priority ends the pause with a proposal, even if its change is rejected', () => {
  const node = claimedNode(30);
  node.receive('b', 'accept', { key: 'k', ballot: ballot(50, 'b'), value: 2, applied: {}, next: null });
  node.wake(0);
  node.completeAccept(node.completePrepare());
  node.receive('c', 'prepare', { key: 'k', ballot: ballot(90, 'c'), waitedMs: 50 });
  node.change('k', 'swap', [0, 1]);
  node.wake(100);
  const { accepted, applied } = node.register('k')!;
  expect(node.completePrepare({ accepted, applied, value: 3 })).toMatchObject({ value: 3 });
});
