import { describe, expect, it } from 'vitest';
import type { NodeId, Transport } from '../../../src/entries/core.ts';
import { openRequests } from '../../../src/entries/host.ts';
import { choose, flexible } from '../../../src/entries/quorum.ts';
import { snapshotHeader } from '../../../src/paxos/multi-paxos/record-codec.ts';
import { line, numberedLines, write } from '../../support/log-cluster.ts';
import { startCluster } from './node-setup.ts';

const member = (id: string, address: string | null = null) => ({ id, address });
const members = (...ids: string[]) => ids.map((id) => member(id));
/** Options for a joining node, which has a blank journal and knows no members. */
const JOINING = { members: {} };

describe('MultiPaxosNode', () => {
  it('rejects a membership change for which `quorums` throws', async () => {
    const quorums = (voters: readonly NodeId[]) => {
      if (voters.length < 3) throw new Error('three at least');
      return flexible({ phase2: choose(2, ...voters) });
    };
    const cluster = await startCluster({ quorums });
    const { node } = await cluster.leader();
    const change = node.changeMembers({ type: 'remove', member: 'a' });
    expect(await cluster.failure(change)).toMatchObject({ code: 'invalid-change', outcome: 'failed' });
  });

  it('bounds the pending writes of a follower with a slow disk, which still catches up', async () => {
    const cluster = await startCluster({ maxOpenBytes: 20_000, maxAcceptBytes: 5000 });
    const leader = await cluster.leader();
    const { journal, notebook } = cluster.get(cluster.others(leader.id)[0]!);
    let disk = Promise.resolve();
    let waiting = 0;
    let most = 0;
    journal.beforeAppend = () => {
      const bytes = journal.appended.at(-1)!.reduce((sum, { data }) => sum + data.length, 0);
      waiting += bytes;
      most = Math.max(most, waiting);
      const write = (): Promise<void> => new Promise((resolve) => void cluster.clock.after(bytes / 200, resolve));
      disk = disk.then(write).then(() => void (waiting -= bytes));
      return disk;
    };
    const proposals = numberedLines(300).map(async (text, i) => {
      await new Promise<void>((resolve) => void cluster.clock.after(i, resolve));
      return leader.node.propose(line(text.padEnd(1000)));
    });
    await cluster.settled(Promise.all(proposals));
    expect(most).toBeGreaterThan(10_000);
    expect(most).toBeLessThan(30_000);
    await cluster.until('the slow one has all', () => notebook.lines.length === 300);
  });
});

describe('MultiPaxosNode snapshots', () => {
  it('takes a snapshot after `snapshotEveryEntries`, and compacts the journal', async () => {
    const cluster = await startCluster({ snapshotEveryEntries: 10, trailingEntries: 2 });
    const leader = await cluster.leader();
    await write(cluster, leader, ...numberedLines(25));
    await cluster.run(50);
    for (const id of ['a', 'b', 'c']) {
      expect(cluster.get(id).node.status().snapshotIndex).toBeGreaterThanOrEqual(20);
      expect(cluster.store(id).records.filter(({ index }) => index > 0).length).toBeLessThan(10);
    }
  });

  it('retains only about `snapshotEveryBytes` of commands behind a snapshot', async () => {
    const cluster = await startCluster({ snapshotEveryBytes: 1000 });
    const leader = await cluster.leader();
    for (const text of numberedLines(50)) await write(cluster, leader, text.padEnd(100));
    const { snapshotIndex, lastIndex } = leader.node.status();
    expect(lastIndex - snapshotIndex).toBeLessThan(10);
    const kept = cluster.store(leader.id).records.filter(({ index }) => index > 0).length - (lastIndex - snapshotIndex);
    expect(kept).toBeGreaterThan(5);
    expect(kept).toBeLessThan(12);
    await cluster.stop(leader.id);
    const again = await cluster.start(leader.id);
    await cluster.until('it has all', () => again.notebook.lines.length === 50);
  });

  it('emits `snapshotFailed`, keeps running and retries at the next threshold', async () => {
    const cluster = await startCluster({ snapshotEveryEntries: 10 });
    const leader = await cluster.leader();
    const heard: unknown[] = [];
    leader.node.on('snapshotFailed', (error) => heard.push(error));
    const broken = new Error('no more paper');
    const good = leader.notebook.snapshot.bind(leader.notebook);
    leader.notebook.snapshot = () => {
      throw broken;
    };
    await write(cluster, leader, ...numberedLines(15));
    expect(heard).toEqual([broken]);
    expect(leader.node.status()).toMatchObject({ failed: null, snapshotFailure: { error: broken } });
    leader.notebook.snapshot = good;
    await write(cluster, leader, ...numberedLines(10));
    expect(leader.node.status().snapshotIndex).toBeGreaterThan(0);
    expect(leader.node.status().snapshotFailure).toBeNull();
  });

  it('sends a snapshot to a member whose missing entries have been compacted', async () => {
    const cluster = await startCluster({ snapshotEveryEntries: 10, trailingEntries: 0 });
    const leader = await cluster.leader();
    const away = cluster.others(leader.id)[0]!;
    await cluster.stop(away);
    await cluster.run(100);
    await write(cluster, leader, ...numberedLines(40));
    const back = await cluster.start(away);
    await cluster.until('it has all', () => back.notebook.lines.length === 40);
    expect(back.notebook.restored).toBeGreaterThan(0);
    await write(cluster, leader, 'after');
    await cluster.run(20);
    expect(back.notebook.lines).toEqual([...numberedLines(40), 'after']);
  });

  it("keeps a promise made while a peer's snapshot is being fetched", async () => {
    const cluster = await startCluster();
    const { id: first } = await cluster.leader();
    const [own, second] = cluster.others(first) as [NodeId, NodeId];
    const { node, notebook } = cluster.get(own);
    const transports = [first, second].map(async (id) => {
      await cluster.stop(id);
      return cluster.network.transport(id);
    });
    const [leader, candidate] = (await Promise.all(transports)) as [Transport, Transport];
    const index = node.status().lastIndex + 10;
    const membership = { voters: members('a', 'b', 'c'), learners: [] };
    const header = snapshotHeader.encode({ index, firstIndex: index + 1, voteCount: 0, membership });
    const data = Uint8Array.of(...header, ...line('["one"]'));
    let send = (): void => {};
    const sent = new Promise<void>((resolve) => (send = resolve));
    const handler = () => sent.then(() => ({ sequence: 1, offset: 0, size: data.length, data }));
    const requests = openRequests(leader.channel('multi-paxos/checkpoints'), { clock: cluster.timers, handler });
    const ballot = { round: 50, proposer: first };
    leader.channel('multi-paxos').send(own, { type: 'accept', ballot, entries: [], chosenIndex: 0, round: 1 });
    leader.channel('multi-paxos').send(own, { type: 'truncated', ballot, snapshotIndex: index });
    await cluster.run(150); // long enough for the leader to time out
    const higher = { round: 90, proposer: second };
    candidate.channel('multi-paxos').send(own, { type: 'prepare', ballot: higher, from: index + 1 });
    await cluster.run(5);
    send();
    await cluster.until('the snapshot', () => notebook.restored > 0);
    await requests.close();
    await cluster.stop(own);
    const again = await cluster.start(own);
    const answers: unknown[] = [];
    leader.channel('multi-paxos').listen({ message: (_, message) => answers.push(message) });
    leader.channel('multi-paxos').send(own, { type: 'accept', ballot, entries: [], chosenIndex: 0, round: 2 });
    await cluster.run(5);
    expect(again.notebook.lines).toEqual(['one']);
    expect(answers).toContainEqual(expect.objectContaining({ type: 'refused', ballot, promised: higher }));
  });

  it('restores from its snapshot on restart', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, ...numberedLines(5));
    expect(await cluster.settled(leader.node.snapshot())).toBe(leader.node.status().appliedIndex);
    await write(cluster, leader, 'after');
    await cluster.stop(leader.id);
    const again = await cluster.start(leader.id);
    expect(again.notebook.restored).toBe(1);
    expect(again.notebook.batches).toEqual([['after']]);
    await cluster.until('it has all', () => again.notebook.lines.length === 6);
  });

  it('catches a member up even if new snapshots are taken faster than they transfer', async () => {
    const cluster = await startCluster({ snapshotEveryEntries: 10 });
    const leader = await cluster.leader();
    const away = cluster.others(leader.id)[0]!;
    await cluster.stop(away);
    await cluster.run(100);
    await write(cluster, leader, ...numberedLines(40).map((line) => line.padEnd(150_000)));
    const { notebook } = await cluster.start(away);
    const hasCaughtUp = (): boolean => leader.notebook.lines.length - notebook.lines.length < 10;
    for (let count = 0; count < 50 && !hasCaughtUp(); count++) await write(cluster, leader, ...numberedLines(10));
    expect(notebook.restored).toBe(1);
    expect(hasCaughtUp()).toBe(true);
  });
});

describe('MultiPaxosNode.changeMembers', () => {
  it('adds a blank node as a voter and replicates the whole log to it', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, ...numberedLines(20));
    const joining = await cluster.start('d', JOINING);
    await cluster.settled(leader.node.changeMembers({ type: 'add', member: member('d'), as: 'voter' }));
    expect(leader.node.status()).toMatchObject({ members: ['a', 'b', 'c', 'd'], learners: [], changing: false });
    await cluster.run(20);
    expect(joining.notebook.lines).toEqual(numberedLines(20));
  });

  it("shows every member's address in the status, including learners", async () => {
    const cluster = await startCluster({ members: { a: 'host:1', b: 'host:2', c: null } });
    const leader = await cluster.leader();
    expect(leader.node.status().addresses).toEqual({ a: 'host:1', b: 'host:2', c: null });
    await cluster.settled(leader.node.changeMembers({ type: 'add', member: member('d', 'host:4'), as: 'learner' }));
    await cluster.run(20);
    const addresses = { a: 'host:1', b: 'host:2', c: null, d: 'host:4' };
    for (const { node } of cluster.running.values()) expect(node.status().addresses).toEqual(addresses);
  });

  it('replaces all members without losing commands', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'before');
    for (const id of ['d', 'e', 'f']) await cluster.start(id, JOINING);
    const change = { type: 'set', voters: members('d', 'e', 'f'), learners: [] } as const;
    await cluster.settled(leader.node.changeMembers(change));
    for (const id of ['a', 'b', 'c']) await cluster.stop(id);
    const next = await cluster.leader();
    expect(['d', 'e', 'f']).toContain(next.id);
    await write(cluster, next, 'after');
    await cluster.run(20);
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toEqual(['before', 'after']);
  });

  it('loses no proposals made during a change', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const change = leader.node.changeMembers({ type: 'remove', member: cluster.others(leader.id)[0]! });
    const proposals = Promise.all(
      numberedLines(50).map(async (text, i) => {
        await new Promise<void>((resolve) => void cluster.clock.after(i, resolve));
        return leader.node.propose(line(text));
      }),
    );
    await cluster.settled(Promise.all([change, proposals]));
    expect(leader.notebook.lines).toHaveLength(50);
  });

  it('rejects a second change until the pending change is aborted', async () => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    const change = { type: 'add', member: member('d'), as: 'voter' } as const; // `d` is not running
    const controller = new AbortController();
    const waiting = node.changeMembers(change, { signal: controller.signal });
    await cluster.run(100);
    expect(await cluster.failure(node.changeMembers(change))).toMatchObject({ code: 'change-in-progress' });
    controller.abort(new Error('enough'));
    expect(await cluster.failure(waiting)).toEqual(new Error('enough'));
    await cluster.run(20);
    await cluster.settled(node.changeMembers({ type: 'remove', member: 'd' }));
  });

  it('rejects a change that would leave no voters', async () => {
    const cluster = await startCluster();
    const { node } = await cluster.leader();
    const nobody = { type: 'set', voters: [], learners: members('a') } as const;
    expect(await cluster.failure(node.changeMembers(nobody))).toMatchObject({ code: 'invalid-change' });
  });

  it('rejects a change with too many old and new members combined, without blocking writes', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    const forty = (letter: string) => members(...Array.from({ length: 40 }, (_, i) => `${letter}${i}`));
    const to = (learners: ReturnType<typeof forty>) => {
      return leader.node.changeMembers({ type: 'set', voters: members('a', 'b', 'c'), learners });
    };
    await cluster.settled(to(forty('x')));
    expect(await cluster.failure(to(forty('y')))).toMatchObject({ code: 'invalid-change' });
    await write(cluster, leader, 'after');
  });
});
