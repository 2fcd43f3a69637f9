import { describe, expect, it } from 'vitest';
import { seedNewCluster } from '../../../../src/entries/raft.ts';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.ts';
import { ZabNode } from '../../../../src/entries/zab.ts';
import {
  Controller,
  ELECTION_MS,
  INITIAL_MEMBERS,
  makeLeader,
  LONG_WAIT_MS,
  ordinalOfLeader,
  startPods,
} from './controller.ts';

describe('a new StatefulSet', () => {
  it('bootstraps only once all initial pods run, and reports the missing pod', async () => {
    const set = new Controller();
    await set.start(0, 1);
    await set.run(LONG_WAIT_MS);
    expect(set.problems()).toEqual({ 0: ['app-2 never-up'], 1: ['app-2 never-up'] });
    await set.start(2);
    await set.settle();
    expect([set.members(), set.errors, set.warnings]).toEqual([INITIAL_MEMBERS, [], []]);
  });

  it('bootstraps even if pod names appear late in DNS', async () => {
    const set = new Controller();
    for (const ordinal of [0, 1, 2]) set.unresolved.add(ordinal);
    await set.scale(3);
    await set.run(LONG_WAIT_MS);
    set.heal();
    await set.settle();
    expect([set.members(), set.errors]).toEqual([INITIAL_MEMBERS, []]);
  });

  it('bootstraps even if the other initial pods restart before learning of the bootstrap', async () => {
    const set = new Controller();
    await set.scale(3);
    await set.run(ELECTION_MS);
    await set.until('the first pod is about to found', () => set.clock.now() >= 2 * ELECTION_MS);
    await set.kill(1, 2);
    await set.run(LONG_WAIT_MS);
    expect([0, 1, 2].map((ordinal) => set.claims.get(ordinal)!.noted!.founding !== null)).toEqual([true, false, false]);
    await set.start(1, 2);
    await set.settle();
    expect([set.members(), set.warnings]).toEqual([INITIAL_MEMBERS, []]);
  });
});

describe('scaling', () => {
  it('keeps the initial pods a majority of voters, and makes further pods learners', async () => {
    const set = await startPods(7);
    expect(set.members()).toEqual({ voters: [0, 1, 2, 3, 4], learners: [5, 6] });
    expect(Object.values(set.problems()).flat()).toEqual([]);
  });

  it('keeps its quorum when going from 7 pods to 3 at once, even if a removed pod was leader', async () => {
    const set = await startPods(7);
    await makeLeader(set, 4);
    await set.scale(3);
    expect(await set.lostWrites()).toEqual([]);
    expect([set.members(), set.errors]).toEqual([INITIAL_MEMBERS, []]);
  });

  it('re-adds a pod that returns with its old volume', async () => {
    const set = await startPods(5);
    await set.scale(3);
    await set.settle();
    await set.scale(4);
    expect(await set.lostWrites()).toEqual([]);
    expect([set.members()!.voters, set.warnings]).toEqual([[0, 1, 2, 3], []]);
  });

  it('lets a new pod find a leader that is not an initial member', async () => {
    const set = await startPods(4);
    await makeLeader(set, 3);
    await set.scale(5);
    await set.settle();
    expect([ordinalOfLeader(set), set.members()!.voters]).toEqual([3, [0, 1, 2, 3, 4]]);
  });

  it('continues under the next leader if the leader crashes while pods join', async () => {
    const set = await startPods(3);
    await set.scale(6);
    await set.until('a pod is added', () => set.members()!.learners.length > 0);
    const leader = ordinalOfLeader(set);
    await set.kill(leader);
    await set.until('they have joined', () => set.members()?.voters.length === 5);
    await set.start(leader);
    expect(await set.lostWrites()).toEqual([]);
  });

  it('never removes an unresponsive initial member', async () => {
    const set = await startPods(3);
    await makeLeader(set, 0);
    await set.kill(2);
    await set.run(2 * LONG_WAIT_MS);
    expect(set.members()).toEqual(INITIAL_MEMBERS);
  });

  it('marks a pod removed during a partition as not ready, and re-adds it afterwards', async () => {
    const set = await startPods(4);
    await makeLeader(set, 0);
    set.isolate(3);
    await set.until('it is removed', () => set.members()?.voters.length === 3);
    const waiting = set.pods.get(3)!.node.ready({ timeoutMs: ELECTION_MS });
    await Promise.all([expect(waiting).rejects.toMatchObject({ code: 'not-ready' }), set.run(2 * ELECTION_MS)]);
    set.heal();
    await set.settle();
    expect(set.members()!.voters).toEqual([0, 1, 2, 3]);
  });
});

describe('a lost volume', () => {
  it.each([
    [3, [0]],
    [5, [4]],
    [5, [0, 1]],
  ])('is replaced without losing writes (%i pods, wiped: %j)', async (replicas, lost) => {
    const set = await startPods(replicas);
    await makeLeader(set, lost[0]!);
    await set.wipe(...lost);
    expect(await set.lostWrites()).toEqual([]);
    expect([set.members()!.voters.length, set.errors]).toEqual([replicas, []]);
    expect(set.warnings.sort()).toEqual(lost.map((ordinal): unknown => expect.stringContaining(`app-${ordinal} came`)));
  });

  it('a blank pod is not admitted by a leader that has lost its majority', async () => {
    const set = await startPods(3);
    await makeLeader(set, 0);
    await set.kill(1, 2);
    await set.start(3);
    await set.run(LONG_WAIT_MS);
    expect(set.claims.get(3)!.noted!.founding).toBeNull();
  });

  it('is replaced on Zab too', async () => {
    const set = await startPods(4, { open: (options) => ZabNode.open(options) });
    await set.wipe(0);
    expect([await set.lostWrites(), set.errors]).toEqual([[], []]);
  });
});

describe('losing a majority of volumes', () => {
  it('can be recovered by restoring from the surviving volume', async () => {
    const set = await startPods(3);
    await set.wipe(0, 1);
    await set.run(ELECTION_MS);
    const kept = [...set.pods.get(2)!.notebook.lines];
    await set.scale(0);
    const source = new MemoryJournal({ store: set.claims.get(2)!.journal });
    const members = { 'app-0': null, 'app-1': null, 'app-2': null };
    for (const ordinal of [0, 1, 2]) {
      const store = new MemoryStore();
      await seedNewCluster(source, new MemoryJournal({ store }), { node: `app-${ordinal}`, members });
      set.claims.set(ordinal, { journal: store, noted: null });
    }
    await set.scale(4);
    await set.settle();
    expect(set.pods.get(3)!.notebook.lines.slice(0, kept.length)).toEqual(kept);
  });

  it('does not bootstrap a second cluster while a scaled-up pod still has its data', async () => {
    const set = await startPods(4);
    set.unresolved.add(0);
    await set.wipe(0, 1, 2);
    await set.run(LONG_WAIT_MS);
    expect([set.leaders, set.problems()[0]]).toEqual([[], ['app-0 no-majority']]);
  });

  it('reports `journal-mismatch` when a surviving pod reconnects to a newly bootstrapped cluster', async () => {
    const set = await startPods(4);
    await set.run(LONG_WAIT_MS);
    set.isolate(3);
    await set.wipe(0, 1, 2);
    await set.until('a new cluster has begun', () => set.members()?.voters.length === 3);
    const kept = [...set.pods.get(3)!.notebook.lines];
    set.heal();
    await set.kill(ordinalOfLeader(set)); // in the election, the survivor has the longest log
    await set.run(LONG_WAIT_MS);
    expect([set.members(), set.pods.get(3)!.notebook.lines]).toEqual([INITIAL_MEMBERS, kept]);
    expect(set.pods.get(3)!.node.status().leader).toBeNull();
    expect(set.problems()[ordinalOfLeader(set)]).toContain('app-3 other-cluster');
    expect(set.problems()[3]![0]).toMatch(/other-cluster/);
    expect(set.errors).toMatchObject(Array(4).fill({ code: 'journal-mismatch' }) as object[]);
  });
});
