import { describe, expect, it } from 'vitest';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { line, recordEvents, numberedLines, startCluster, write } from './node-cluster.ts';

/** Frequent snapshots with no trailing entries, so any lagging member needs a snapshot. */
const EVERY_TEN = { snapshotEveryEntries: 10, trailingEntries: 0, maxTrailingEntries: 0 };

/** Starts a cluster in which one stopped server lacks entries that the others have compacted. */
async function startWithLaggingMember() {
  const cluster = await startCluster(EVERY_TEN);
  const leader = await cluster.leader();
  const away = cluster.others(leader.id)[0]!;
  await cluster.stop(away);
  await write(cluster, leader, ...numberedLines(30));
  return { away, cluster, leader };
}

describe('RaftNode snapshots', () => {
  it('takes a snapshot after `snapshotEveryEntries`, and compacts the log', async () => {
    const cluster = await startCluster({ snapshotEveryEntries: 10, trailingEntries: 2, maxTrailingEntries: 2 });
    const leader = await cluster.leader();
    await write(cluster, leader, ...numberedLines(25));
    await cluster.run(50);
    for (const { node } of cluster.running.values()) expect(node.status().snapshotIndex).toBeGreaterThanOrEqual(20);
    const indexes = cluster.store(leader.id).records.map(({ index }) => index);
    const { snapshotIndex } = leader.node.status();
    expect(Math.min(...indexes.filter((index) => index > 0))).toBe(snapshotIndex - 1);
  });

  it('retains only about `snapshotEveryBytes` of commands behind a snapshot', async () => {
    const cluster = await startCluster({ snapshotEveryBytes: 1000 });
    const leader = await cluster.leader();
    for (const text of numberedLines(50)) await write(cluster, leader, text.padEnd(100));
    const { snapshotIndex, lastIndex } = leader.node.status();
    expect(lastIndex - snapshotIndex).toBeLessThan(10);
    const kept = cluster.store(leader.id).records.filter(({ index }) => index > 0 && index <= snapshotIndex);
    expect(kept.length).toBeGreaterThan(5);
    expect(kept.length).toBeLessThan(12);
  });

  it('takes no automatic snapshot when `snapshotEveryEntries` is 0', async () => {
    const cluster = await startCluster({ snapshotEveryEntries: 0 });
    const leader = await cluster.leader();
    await write(cluster, leader, ...numberedLines(25));
    expect(leader.node.status().snapshotIndex).toBe(0);
  });

  it("snapshot() resolves with the snapshot's index once it is durable", async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    const index = await cluster.settled(leader.node.snapshot());
    expect(index).toBe(leader.node.status().appliedIndex);
    expect(leader.node.status().snapshotIndex).toBe(index);
    expect(await cluster.settled(leader.node.snapshot())).toBe(index); // nothing new since
  });

  it('concurrent snapshot() calls share one snapshot', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    const events = recordEvents(leader.node);
    const indexes = await cluster.settled(Promise.all([leader.node.snapshot(), leader.node.snapshot()]));
    expect(indexes[0]).toBe(indexes[1]);
    expect(events).toEqual([['snapshot', indexes[0]]]);
  });

  it('abandons a snapshot in progress on close, so that the reopened node is unaffected', async () => {
    const cluster = await startCluster({ ids: ['a'], ...EVERY_TEN });
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    leader.notebook.snapshot = () => ({ [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }) });
    const taken = cluster.failure(leader.node.snapshot());
    await cluster.run(1);
    await cluster.stop('a');
    expect(await taken).toMatchObject({ code: 'closed' });
    const again = await cluster.start('a', { journal: leader.journal });
    await cluster.leader();
    expect(await cluster.settled(again.node.snapshot())).toBe(again.node.status().appliedIndex);
  });

  it('abandons an incoming snapshot on close, and receives it again after a restart', async () => {
    const cluster = await startCluster({ ...EVERY_TEN, snapshotChunkBytes: 50 });
    const leader = await cluster.leader();
    const away = cluster.others(leader.id)[0]!;
    const { journal } = cluster.get(away);
    await cluster.stop(away);
    await write(cluster, leader, ...numberedLines(30));
    await cluster.start(away, { journal });
    const has = (): unknown => leader.node.status().peers.find(({ id }) => id === away)!.snapshotBytes;
    await cluster.until('it has a piece', () => has() === 50);
    await cluster.stop(away);
    const { notebook } = await cluster.start(away, { journal });
    await cluster.until('it has all', () => notebook.lines.length === 30);
  });

  it('keeps running when snapshot() rejects, and can take another snapshot', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    const good = leader.notebook.snapshot.bind(leader.notebook);
    leader.notebook.snapshot = function* () {
      yield Uint8Array.of(1);
      throw new Error('no more paper');
    };
    expect(await cluster.failure(leader.node.snapshot())).toEqual(new Error('no more paper'));
    leader.notebook.snapshot = good;
    await write(cluster, leader, 'two');
    expect(await cluster.settled(leader.node.snapshot())).toBe(leader.node.status().appliedIndex);
  });

  it('emits `snapshotFailed` for an automatic snapshot, and clears the failure on success', async () => {
    const cluster = await startCluster({ snapshotEveryEntries: 10 });
    const leader = await cluster.leader();
    expect(leader.node.status().snapshotFailure).toBeNull();
    const events: unknown[][] = [];
    leader.node.on('snapshotFailed', (error) => events.push(['snapshotFailed', error]));
    leader.node.on('snapshot', () => events.push(['snapshot', leader.node.status().snapshotFailure]));
    const full = new Error('no room for a checkpoint');
    const checkpoint = leader.journal.checkpoint.bind(leader.journal);
    leader.journal.checkpoint = () => Promise.reject(full);
    await write(cluster, leader, ...numberedLines(15));
    expect(events).toEqual([['snapshotFailed', full]]);
    expect(leader.node.status()).toMatchObject({ failed: null, snapshotIndex: 0, snapshotFailure: { error: full } });
    leader.journal.checkpoint = checkpoint;
    await write(cluster, leader, ...numberedLines(10));
    expect(events.slice(1)).toEqual([['snapshot', null]]);
  });

  it('catches up a lagging follower with a chunked snapshot, then resumes replication', async () => {
    const cluster = await startCluster({ ...EVERY_TEN, snapshotChunkBytes: 50 });
    const leader = await cluster.leader();
    const [away] = cluster.others(leader.id);
    await cluster.stop(away!);
    await write(cluster, leader, ...numberedLines(50));
    const { node, notebook } = await cluster.start(away!);
    await cluster.until('the snapshot', () => notebook.restored > 0);
    await write(cluster, leader, 'after');
    await cluster.until('the rest', () => notebook.lines.length === 51);
    expect(notebook.lines).toEqual([...numberedLines(50), 'after']);
    expect(node.status().snapshotIndex).toBeGreaterThan(40);
    await cluster.stop(away!);
    const again = await cluster.start(away!);
    await cluster.until('all again', () => again.notebook.lines.length === 51);
    expect(again.notebook.lines).toEqual([...numberedLines(50), 'after']);
  });

  it('sends a snapshot to a follower with a blank journal', async () => {
    const { away, cluster } = await startWithLaggingMember();
    const { notebook } = await cluster.start(away, { journal: new MemoryJournal(), members: {} });
    await cluster.until('all of it', () => notebook.lines.length === 30);
    expect(notebook.lines).toEqual(numberedLines(30));
  });

  it('catches up a wiped learner from the log while the leader still has all entries', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, ...numberedLines(30));
    await cluster.start('d', { members: {} });
    const change = { type: 'add', member: { id: 'd', address: null }, as: 'learner' } as const;
    await cluster.settled(leader.node.changeMembers(change));
    await cluster.run(100);
    await cluster.stop('d');
    cluster.wipe('d');
    const { notebook } = await cluster.start('d', { members: {} });
    await cluster.until('all of it', () => notebook.lines.length === 30);
  });

  it("takes its own snapshots again after installing the leader's", async () => {
    const { away, cluster, leader } = await startWithLaggingMember();
    const { node, notebook } = await cluster.start(away);
    await cluster.until('the snapshot', () => notebook.restored > 0);
    const { snapshotIndex } = node.status();
    await write(cluster, leader, ...numberedLines(25, 'more'));
    await cluster.until('one of its own', () => node.status().snapshotIndex > snapshotIndex + 10);
  });

  it('passes the member addresses in an installed snapshot to the transport', async () => {
    const addresses = { a: 'host:1', b: 'host:2', c: 'host:3' };
    const cluster = await startCluster({ ...EVERY_TEN, members: addresses });
    const leader = await cluster.leader();
    const [away] = cluster.others(leader.id);
    await cluster.stop(away!);
    await write(cluster, leader, ...numberedLines(30));
    const { notebook, transport } = await cluster.start(away!, {
      journal: new MemoryJournal(),
      members: {},
    });
    const told: unknown[] = [];
    transport.setAddress = (id, address) => void told.push([id, address]);
    await cluster.until('the snapshot', () => notebook.restored > 0);
    await cluster.run(10);
    const others = cluster.others(away!) as ('a' | 'b' | 'c')[];
    expect(told).toEqual(others.map((id) => [id, addresses[id]]));
  });

  it('fails when restore() rejects', async () => {
    const { away, cluster } = await startWithLaggingMember();
    const { node, notebook } = await cluster.start(away);
    notebook.restore = () => Promise.reject(new Error('torn page'));
    const events = recordEvents(node);
    await cluster.until('the failure', () => events.some(([name]) => name === 'failed'));
    expect(events.at(-1)).toMatchObject(['failed', { message: 'torn page' }]);
  });

  it('restores the whole snapshot on reopening after an interrupted restore', async () => {
    const { away, cluster } = await startWithLaggingMember();
    const { node, notebook } = await cluster.start(away);
    notebook.restore = async (chunks) => {
      for await (const _ of chunks) throw new Error('out of memory');
    };
    node.on('failed', () => {});
    await cluster.until('the failure', () => node.status().failed !== null);
    await cluster.stop(away);
    const again = await cluster.start(away);
    await cluster.until('all of it', () => again.notebook.lines.length >= 30);
    expect(again.notebook.lines).toEqual(numberedLines(30));
  });

  it('fails when the journal cannot read a snapshot for sending', async () => {
    const { away, cluster, leader } = await startWithLaggingMember();
    const events = recordEvents(leader.node);
    leader.journal.readCheckpoint = () => Promise.reject(new Error('bad sector'));
    await cluster.start(away);
    await cluster.until('the failure', () => events.some(([name]) => name === 'failed'));
    expect(events.at(-1)).toMatchObject(['failed', { message: 'bad sector' }]);
  });

  it('emits no event if closed while restoring a snapshot', async () => {
    const { away, cluster } = await startWithLaggingMember();
    const { node, notebook } = await cluster.start(away);
    let release = (): void => {};
    let began = false;
    notebook.restore = () => {
      began = true;
      return new Promise((resolve) => (release = resolve));
    };
    await cluster.until('the restoring', () => began);
    const events = recordEvents(node);
    await node.close();
    release();
    await cluster.run(100);
    expect(events).toEqual([]);
  });

  it('emits no event if closed while storing a snapshot', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    let release = (): void => {};
    leader.notebook.snapshot = async function* () {
      await new Promise<void>((resolve) => (release = resolve));
      yield line('["one"]');
    };
    const outcome = leader.node.snapshot().catch((error: unknown) => error);
    await cluster.run(10);
    const events = recordEvents(leader.node);
    await leader.node.close();
    release();
    await cluster.run(10);
    expect(events).toEqual([]);
    expect(await outcome).toMatchObject({ code: 'closed', outcome: 'unknown' });
  });

  it('leaves the journal unchanged if closed with a snapshot half received', async () => {
    const cluster = await startCluster({ ...EVERY_TEN, snapshotChunkBytes: 10 });
    const leader = await cluster.leader();
    const [away] = cluster.others(leader.id);
    await cluster.stop(away!);
    await write(cluster, leader, ...numberedLines(30));
    const first = await cluster.start(away!);
    const { lastIndex } = first.node.status();
    await cluster.run(10);
    expect(first.notebook.restored).toBe(0);
    await cluster.stop(away!);
    await cluster.run(10);
    const { node, notebook } = await cluster.start(away!);
    expect(node.status()).toMatchObject({ lastIndex, snapshotIndex: 0 });
    await cluster.until('all of it', () => notebook.lines.length === 30);
    expect(notebook.lines).toEqual(numberedLines(30));
  });

  it('can take a snapshot right after an incoming snapshot is abandoned', async () => {
    const cluster = await startCluster({ ...EVERY_TEN, snapshotEveryEntries: 0, snapshotChunkBytes: 10 });
    const old = await cluster.leader();
    const [away, next] = cluster.others(old.id);
    await write(cluster, old, ...numberedLines(3));
    cluster.isolate(away!);
    await write(cluster, old, ...numberedLines(10));
    await cluster.settled(old.node.snapshot());
    cluster.rejoin(away!);
    const { node } = cluster.get(away!);
    const received = (): number => old.node.status().peers.find(({ id }) => id === away)!.snapshotBytes ?? 0;
    await cluster.until('a part of the snapshot', () => received() > 0);
    const own = node.snapshot(); // waits until the incoming snapshot completes or is abandoned
    cluster.isolate(old.id);
    cluster.get(next!).node.forgetLeader();
    node.forgetLeader();
    await cluster.leader([old.id]); // the new leader has the whole log
    expect(await cluster.settled(own)).toBeGreaterThan(0);
    expect(node.status()).toMatchObject({ snapshotFailure: null, snapshotIndex: await own });
  });

  it("installs the leader's snapshot once its own snapshot has finished", async () => {
    const cluster = await startCluster(EVERY_TEN);
    const leader = await cluster.leader();
    await write(cluster, leader, 'first');
    await cluster.run(20);
    const [away] = cluster.others(leader.id);
    const { node, notebook } = cluster.get(away!);
    let release = (): void => {};
    notebook.snapshot = async function* () {
      await new Promise<void>((resolve) => (release = resolve));
      yield line('["first"]');
    };
    const own = node.snapshot().catch(() => {});
    cluster.isolate(away!);
    await write(cluster, leader, ...numberedLines(30));
    cluster.rejoin(away!);
    await cluster.run(50);
    expect(notebook.restored).toBe(0);
    release();
    await cluster.until('the snapshot of the leader', () => notebook.restored > 0);
    await own;
    await cluster.until('all of it', () => notebook.lines.length === 31);
  });
});

it('a follower installs a snapshot even if new snapshots are taken faster than they transfer', async () => {
  const cluster = await startCluster({ snapshotEveryEntries: 10, snapshotChunkBytes: 8 });
  const leader = await cluster.leader();
  await write(cluster, leader, ...numberedLines(50));
  const joining = await cluster.start('d', { members: {} });
  const events = recordEvents(joining.node);
  const change = leader.node.changeMembers({ type: 'add', member: { id: 'd', address: null }, as: 'learner' });
  const arrived = (): boolean => events.some(([name]) => name === 'installed');
  for (let count = 0; count < 500 && !arrived(); count++) await write(cluster, leader, `more ${count}`);
  await cluster.settled(change);
  expect(arrived()).toBe(true);
});
