import { describe, expect, it } from 'vitest';
import {
  paxosCommit,
  threePhaseCommit,
  twoPhaseCommit,
  type CommitNode,
  type CommitNodeOptions,
} from '../../../../src/entries/transaction/commit.ts';
import { NO_TRANSACTION } from '../../../../src/services/transaction/paxos-commit/state.ts';
import { Cluster } from '../commit/cluster.ts';

const paxos = paxosCommit({ acceptors: ['a', 'b', 'c'], leaderTimeoutMs: 1000 });

/** The acceptors `a`, `b` and `c`, the coordinator `l`, and the participant `p`. */
async function start(protocol: NonNullable<CommitNodeOptions['protocol']> = paxos) {
  const cluster = new Cluster();
  const nodes: Record<string, CommitNode> = {};
  const reports: string[] = [];
  const open = async (id: string): Promise<void> => {
    nodes[id] = await cluster.open(id, { protocol, onError: (error) => reports.push((error as Error).message) });
  };
  const crash = (id: string): Promise<void> => cluster.crash(nodes[id]!);
  const loseJournal = async (id: string): Promise<void> => {
    await crash(id);
    cluster.wipe(id);
    await open(id);
  };
  for (const id of 'abclp') await open(id);
  await cluster.clock.run(10);
  return { cluster, nodes, reports, open, crash, loseJournal };
}

/**
 * Commits a transaction, then crashes the participant `p` and the coordinator `l`. Acceptors `a` and `b` have the vote
 * of `p`, but only `l` knew the decision.
 */
async function commitAndCrash() {
  const scene = await start();
  const call = scene.nodes.l!.commit('t', ['p']);
  await scene.cluster.clock.run(2.5);
  await scene.crash('p');
  expect(await scene.cluster.within(10, call)).toBe('committed');
  await scene.crash('l');
  return scene;
}

describe('an acceptor that has lost its journal', () => {
  it('cannot cause a committed transaction to abort, and is reported', async () => {
    const { cluster, reports, open, crash, loseJournal } = await commitAndCrash();
    await crash('a');
    await loseJournal('b');
    await open('p');
    await cluster.clock.run(10_000);
    expect(cluster.ledgers.p!.calls).toEqual(['prepare t']);
    expect(reports[0]).toContain('acceptor b has lost its journal');
    await open('a');
    await cluster.clock.run(10_000);
    expect(cluster.ledgers.p!.calls).toEqual(['prepare t', 'commit t']);
  });

  it('counts towards the quorum when all acceptors respond', async () => {
    const { cluster, open, loseJournal } = await commitAndCrash();
    for (const id of 'bc') await loseJournal(id);
    await open('p');
    await cluster.clock.run(10_000);
    expect(cluster.ledgers.p!.calls).toEqual(['prepare t', 'commit t']);
  });

  it.each([0, 10])('counts towards the quorum of a transaction that starts %i ms after its restart', async (ms) => {
    const { cluster, nodes, reports, crash, loseJournal } = await start();
    await crash('a');
    await loseJournal('b');
    if (ms > 0) await cluster.clock.run(ms);
    expect([await cluster.within(500, nodes.l!.commit('t', ['p'])), reports]).toEqual(['committed', []]);
  });
});

it.each([
  [999, ['decided']],
  [1000, ['journalLost']],
])('votes from a replaced journal count only until the leader timeout: %i ms', (now, outputs) => {
  const machine = paxos.create('l', paxos.initialState('l'), 1);
  const introduction = { type: 'ended', transaction: 'other', heuristic: null, journal: 7 } as const;
  machine.step({ type: 'message', from: 'b', message: introduction }, 0);
  machine.step({ type: 'command', command: { type: 'commit', transaction: 't', attempt: 0, participants: ['p'] } }, 0);
  const message = { type: 'accepted', transaction: 't', ballot: null, votes: ['yes'], journal: 8 } as const;
  for (const from of 'ab') machine.step({ type: 'message', from, message }, now);
  expect(machine.take().outputs.map(({ output }) => output.type)).toEqual(outputs);
});

it.each([
  [7, 1],
  [5000, 5001],
])('a node with journal id %i uses round %i for its first ballot', (identity, round) => {
  const machine = paxos.create('b', paxos.initialState('b'), identity);
  const roles = { leader: 'l', participants: ['p'], journals: [6, 7, 8] };
  machine.step({ type: 'message', from: 'p', message: { type: 'vote', transaction: 't', roles, vote: 'yes' } }, 0);
  machine.step({ type: 'wake' }, 2000);
  expect(machine.take().messages.at(-1)!.message).toMatchObject({ type: 'begin', ballot: { round } });
});

it('an acceptor that restarts with its journal intact counts towards the quorum', async () => {
  const { cluster, reports, open, crash } = await commitAndCrash();
  for (const id of 'abc') await crash(id);
  for (const id of 'bcp') await open(id);
  await cluster.clock.run(10_000);
  expect([cluster.ledgers.p!.calls, reports]).toEqual([['prepare t', 'commit t'], []]);
});

it.each(['(journal)', NO_TRANSACTION])(
  "a node's journal announcement does not end a transaction named %s",
  async (name) => {
    const { cluster, nodes, open, crash } = await start();
    const call = nodes.a!.commit(name, ['p']);
    await cluster.clock.run(2.5);
    await crash('p');
    expect(await cluster.within(10, call)).toBe('committed');
    await open('p');
    await cluster.clock.run(1.5); // its announcement has arrived, but the reply has not
    await crash('p');
    await cluster.clock.run(10);
    await open('p');
    await cluster.clock.run(10_000);
    expect(cluster.ledgers.p!.calls).toEqual([`prepare ${name}`, `commit ${name}`]);
  },
);

it('a checkpoint keeps the identity of the journal', () => {
  const [before, after] = [paxos.initialState('a'), paxos.initialState('a')];
  paxos.create('a', before, 7);
  for (const record of paxos.recordsOf(before)) paxos.replay(after, paxos.parseRecord(record)!);
  expect(paxos.create('a', after, 8).state().journal).toBe(7);
});

it.each([paxos, twoPhaseCommit(), threePhaseCommit()])(
  'a participant of $name refuses to open with prepared work and an empty journal, however often it tries',
  async (protocol) => {
    const { cluster, nodes, crash, open } = await start(protocol);
    nodes.l!.commit('t', ['a', 'p']).catch(() => {});
    await cluster.clock.run(1.5);
    await crash('p');
    cluster.wipe('p');
    for (let i = 0; i < 2; i++) {
      await expect(open('p')).rejects.toMatchObject({ code: 'journal-lost', outcome: 'failed' });
      await cluster.disconnect('p');
    }
    expect(cluster.ledgers.p!.calls).toEqual(['prepare t']);
  },
);

it.each([paxos, twoPhaseCommit(), threePhaseCommit()])(
  'a participant of $name that crashes before its very first vote opens, and aborts the prepared work',
  async (protocol) => {
    const { cluster, crash, open } = await start(protocol);
    await crash('p');
    cluster.ledgers.p!.prepare('t');
    await open('p');
    await cluster.clock.run(100);
    expect(cluster.ledgers.p!.calls).toEqual(['prepare t', 'abort t']);
  },
);

it('a transaction whose votes are all lost stays in doubt until an operator settles it', async () => {
  const { cluster, nodes, open, loseJournal } = await commitAndCrash();
  for (const id of 'ab') await loseJournal(id);
  await open('p');
  await cluster.clock.run(30_000);
  expect(nodes.p!.status().inDoubt).toEqual(['t']);
  await cluster.within(60_000, nodes.p!.settle('t', 'committed', 'a and b lost their disks'));
  expect([nodes.p!.status().inDoubt, cluster.ledgers.p!.calls.includes('abort t')]).toEqual([[], false]);
});
