import { describe, expect, it } from 'vitest';
import { MemoryStore } from '../../../../src/entries/storage/memory.ts';
import { Controller, ELECTION_MS, INITIAL_MEMBERS, makeLeader, LONG_WAIT_MS, startPods } from './controller.ts';

describe('a lost volume', () => {
  it('cannot help a lagging member win an election', async () => {
    const set = await startPods(3);
    await makeLeader(set, 0);
    set.isolate(2);
    await set.run(2 * ELECTION_MS);
    await set.kill(0);
    await set.wipe(1);
    set.heal();
    await set.run(LONG_WAIT_MS);
    expect(set.leaders).toEqual([]);
    await set.start(0);
    expect(await set.lostWrites()).toEqual([]);
  });

  it('acknowledges no writes until the old member with its name is removed', async () => {
    const set = await startPods(3);
    await makeLeader(set, 0);
    await set.kill(2);
    await set.wipe(1);
    await set.run(ELECTION_MS / 4);
    const before = set.acknowledged.length;
    await set.run(LONG_WAIT_MS);
    expect([set.acknowledged.length, set.pods.get(1)!.node.status().lastIndex]).toEqual([before, 0]);
  });

  it('is detected if the journal was deleted but the volume metadata remains', async () => {
    const set = await startPods(3);
    await set.kill(1);
    set.claims.get(1)!.journal = new MemoryStore();
    await set.start(1);
    expect(await set.lostWrites()).toEqual([]);
    expect(set.warnings).toEqual([expect.stringContaining('app-1 came back without its log')]);
  });

  it('losing two of three volumes bootstraps no second cluster, and every pod reports why', async () => {
    const set = await startPods(3);
    await set.wipe(0, 1);
    await set.run(LONG_WAIT_MS);
    expect(set.leaders).toEqual([]);
    expect(set.problems()).toMatchObject({ 0: ['app-0 no-majority'], 1: ['app-1 no-majority'] });
    expect(set.problems()[2]).toEqual(expect.arrayContaining(['app-0 journal-lost', 'app-1 journal-lost']));
  });
});

describe('a blank pod of another set at a stale address', () => {
  it('is not mistaken for a member that has lost its volume, and gets no data', async () => {
    const set = await startPods(3);
    set.foreign.add(2);
    await set.wipe(2);
    await set.run(LONG_WAIT_MS);
    expect([set.claims.get(2)!.noted!.founding, set.members()]).toEqual([null, INITIAL_MEMBERS]);
  });

  it('is not mistaken for an initial member', async () => {
    const set = new Controller();
    set.foreign.add(2);
    await set.scale(3);
    await set.run(LONG_WAIT_MS);
    expect(Array.from(set.claims.values(), ({ noted }) => noted!.founding)).toEqual([null, null, null]);
  });
});
