import { describe, expect, it } from 'vitest';
import type { LogNodeOptions } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import type { PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { registerIdentity, MAX_KNOWN_IDENTITIES } from '../../../src/host/consensus/admission.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';
import { numberedLines, startLogCluster, write, type LogCluster } from '../../support/log-cluster.ts';

type Options = LogNodeOptions<string> & { readonly electionTimeoutMs?: number };
type Node = RaftNode<string> | ZabNode<string> | PrimaryBackupNode<string> | MultiPaxosNode<string>;
type Cluster = LogCluster<Node, Options>;

/** One entry in each message, so that catching up takes many steps. */
const protocols: [string, (options: Options) => Promise<Node>][] = [
  ['Raft', (options) => RaftNode.open({ ...options, maxAppendBytes: 1 })],
  ['Zab', (options) => ZabNode.open({ ...options, maxAppendBytes: 1 })],
  ['primary-backup', (options) => openOnStore({ ...options, maxAppendBytes: 1 })],
  ['Multi-Paxos', (options) => MultiPaxosNode.open({ ...options, maxAcceptBytes: 1 })],
];

const add = (id: string, as: 'voter' | 'learner' = 'voter') =>
  ({ type: 'add', member: { id, address: null }, as }) as const;

/** Wipes a member's journal and adds it again under the same id. Returns a getter for its count of `removed` events. */
async function rejoin(cluster: Cluster, leader: Node, id: string): Promise<() => number> {
  await cluster.stop(id);
  cluster.wipe(id);
  await cluster.settled(leader.changeMembers({ type: 'remove', member: id }));
  const removals = await join(cluster, id);
  await cluster.settled(leader.changeMembers(add(id)));
  return removals;
}

async function join(cluster: Cluster, id: string): Promise<() => number> {
  const { node } = await cluster.start(id, { members: {} });
  let removals = 0;
  if (node instanceof RaftNode) node.on('removed', () => removals++);
  return () => removals;
}

describe.each(protocols)('%s: a member that rejoins under the same id with an empty journal', (_, open) => {
  async function start(ids: string, options = {}) {
    const errors: unknown[] = [];
    const onError = (error: unknown): void => void errors.push(error);
    const cluster = await startLogCluster<Node, Options>(open, { ...options, ids: [...ids], onError });
    const leader = await cluster.leader();
    await write(cluster, leader, 'first');
    await cluster.run(30);
    const [one, other] = cluster.others(leader.id) as [string, string];
    return { cluster, leader, errors, one, other };
  }

  it.each([
    ['abc', false],
    ['abc', true],
    ['abcde', false],
    ['abcde', true],
  ])('catches up after each of two rejoins (members: %s, snapshots: %s)', async (ids, hasSnapshots) => {
    const { cluster, leader, errors, one, other } = await start(ids, hasSnapshots ? { trailingEntries: 0 } : {});
    if (ids.length === 5) await cluster.stop(other);
    for (const round of ['one', 'two']) {
      await write(cluster, leader, ...numberedLines(5, round));
      if (hasSnapshots) await cluster.settled(leader.node.snapshot());
      const removals = await rejoin(cluster, leader.node, one);
      await cluster.settled(cluster.get(one).node.ready());
      expect(removals()).toBe(0);
    }
    await cluster.stop(one);
    const removals = await join(cluster, one);
    if (ids.length === 5) await cluster.start(other);
    await cluster.run(300);
    await cluster.stop(leader.id);
    await write(cluster, await cluster.leader(), 'last');
    await cluster.run(50);
    for (const { node, notebook } of cluster.running.values()) {
      expect(notebook.lines).toEqual([...leader.notebook.lines, 'last']);
      expect(node.status().members).toEqual([...ids]);
    }
    expect([removals(), errors]).toEqual([0, []]);
  });

  /** Wipes a member, adds it again, and stops it while its log still ends before its removal. */
  async function rejoinPartly(cluster: Cluster, leader: Node, id: string, lines: number): Promise<void> {
    await cluster.stop(id);
    cluster.wipe(id);
    await cluster.settled(leader.changeMembers({ type: 'remove', member: id }));
    const { notebook } = await cluster.start(id, { members: {} });
    await cluster.settled(leader.changeMembers(add(id, 'learner')));
    await cluster.until('it has a part of the log', () => notebook.lines.length >= lines);
    await cluster.stop(id);
  }

  it.each([1, 5])(
    'cannot elect a leader with a lagging member under an outdated configuration (%i commands)',
    async (lines) => {
      const { cluster, leader, one, other } = await start('abc');
      for (const id of 'de') await cluster.start(id, { members: {} });
      await cluster.settled(leader.node.changeMembers(add('d', 'learner')));
      await write(cluster, leader, ...numberedLines(lines === 1 ? 20 : 2, 'early'));
      await cluster.run(30);
      await cluster.stop(other);
      await write(cluster, leader, ...numberedLines(40));
      for (const id of 'de') await cluster.settled(leader.node.changeMembers(add(id)));
      await rejoinPartly(cluster, leader.node, one, lines);
      for (const id of [leader.id, 'd', 'e']) await cluster.stop(id);
      for (const id of [one, other]) await cluster.start(id);
      await cluster.run(1500);
      expect([one, other].map((id) => cluster.get(id).node.status().leader)).toEqual([null, null]);
      for (const id of [leader.id, 'd', 'e']) await cluster.start(id, { members: {} });
      await write(cluster, await cluster.leader(), 'last');
      await cluster.until('all have it', () => cluster.get(one).notebook.lines.at(-1) === 'last');
      expect(cluster.get(one).notebook.lines).toEqual([...leader.notebook.lines, 'last']);
    },
  );

  it("does not elect itself after replaying the cluster's initial single-member configuration", async () => {
    const { cluster, leader: founder } = await start('a');
    for (const id of 'bc') await cluster.start(id, { members: {} });
    await cluster.settled(founder.node.changeMembers(add('b', 'learner')));
    await write(cluster, founder, ...numberedLines(40));
    for (const id of 'bc') await cluster.settled(founder.node.changeMembers(add(id)));
    await cluster.run(30);
    await cluster.stop('a');
    const leader = await cluster.leader();
    await cluster.start('a');
    await rejoinPartly(cluster, leader.node, 'a', 2);
    for (const id of 'bc') await cluster.stop(id);
    const { node } = await cluster.start('a');
    await cluster.run(500);
    expect(node.status().leader).toBeNull();
  });

  it('fails with `journal-lost` if it bootstraps again, even after all its peers were wiped and re-added', async () => {
    const { cluster, leader, errors, one, other } = await start('abc');
    for (const id of [one, other]) await rejoin(cluster, leader.node, id);
    await cluster.run(30);
    await cluster.stop(leader.id);
    cluster.wipe(leader.id);
    await cluster.start(leader.id);
    await cluster.run(300);
    expect(errors).toMatchObject([{ code: 'journal-lost' }]);
  });
});

describe.each(protocols.slice(0, 3))(
  '%s: an initial member restarted with `members` on an empty journal',
  (_, open) => {
    /** Starts a cluster. `lose()` stops the initial member `lost` and wipes its journal. */
    async function start(ids = 'abc') {
      const errors: unknown[] = [];
      const onError = (error: unknown): void => void errors.push(error);
      const cluster = await startLogCluster<Node, Options>(open, { ids: [...ids], onError });
      const leader = await cluster.leader();
      await write(cluster, leader, ...numberedLines(20));
      await cluster.run(30);
      const [lost, other] = cluster.others(leader.id) as [string, string];
      const lose = async (): Promise<void> => {
        await cluster.stop(lost);
        cluster.wipe(lost);
      };
      const change = (request: Parameters<Node['changeMembers']>[0]) =>
        cluster.settled(leader.node.changeMembers(request));
      const remove = () => change({ type: 'remove', member: lost });
      return { cluster, leader, errors, lost, other, lose, change, remove };
    }

    it.each(['before', 'after'])('rejoins after being removed, when started %s being re-added', async (order) => {
      const { cluster, leader, errors, lost, lose, change, remove } = await start();
      await lose();
      await remove();
      if (order === 'after') await change(add(lost, 'learner'));
      const { notebook } = await cluster.start(lost);
      await cluster.run(30);
      await change(add(lost));
      await write(cluster, leader, 'last');
      await cluster.until('it has all', () => notebook.lines.at(-1) === 'last');
      expect([notebook.lines, errors]).toEqual([leader.notebook.lines, []]);
    });

    it('fails with `journal-lost` if it is wiped a second time without being removed', async () => {
      const { cluster, errors, lost, lose, change, remove } = await start();
      await lose();
      await remove();
      await cluster.start(lost);
      await change(add(lost));
      await lose();
      await cluster.start(lost);
      await cluster.run(100);
      expect(errors).toMatchObject([{ code: 'journal-lost' }]);
    });

    it('fails with `journal-lost` if it was demoted to a learner instead of being removed', async () => {
      const { cluster, errors, lost, lose, change } = await start();
      await change(add(lost, 'learner'));
      await lose();
      await cluster.start(lost);
      await cluster.run(100);
      expect(errors).toMatchObject([{ code: 'journal-lost' }]);
    });

    it('is admitted only once it is added, even while another initial member is down', async () => {
      const { cluster, lost, other, lose, change, remove } = await start('abcde');
      await lose();
      await remove();
      await cluster.stop(other);
      const { node } = await cluster.start(lost);
      await cluster.run(100);
      expect(node.status().admitted).toBe(false);
      await change(add(lost, 'learner'));
      await cluster.until('it is admitted', () => node.status().admitted);
    });
  },
);

it('`registerIdentity` stores journal identities for at most `MAX_KNOWN_IDENTITIES` members', () => {
  const state = { identity: null, admitted: true, introductions: {}, acquaintances: {} };
  let notes = 0;
  for (let n = 0; n <= MAX_KNOWN_IDENTITIES; n++)
    expect(registerIdentity(state, `m${n}`, 'one', () => notes++)).toBe('one');
  expect([notes, registerIdentity(state, 'm0', 'other', () => notes++)]).toEqual([MAX_KNOWN_IDENTITIES, 'one']);
});
