import { describe, expect, it, vi } from 'vitest';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.js';
import {
  paxosCommit,
  threePhaseCommit,
  twoPhaseCommit,
  type AnyCommitProtocol,
} from '../../../../src/entries/transaction/commit.js';
import { CommitJournal } from '../../../../src/services/transaction/commit/journal.js';
import { committedBefore } from '../../../../src/services/transaction/commit/two-phase/state.js';
import { remembers } from '../../../../src/services/transaction/paxos-commit/state.js';
import { Cluster } from './cluster.js';

const protocols: [string, AnyCommitProtocol][] = [
  ['two-phase commit', twoPhaseCommit()],
  ['three-phase commit', threePhaseCommit()],
  ['Paxos Commit', paxosCommit({ acceptors: ['a', 'b', 'c'] })],
];

async function recover(journal: MemoryJournal, protocol: AnyCommitProtocol, id: string) {
  const state = protocol.initialState(id);
  return {
    state,
    opened: await CommitJournal.recover(journal, protocol.name, protocol, state, () => expect.unreachable()),
  };
}

/** Leaves transactions at each of their stages: one begins every half millisecond, and messages take one. */
async function crashAtWork(protocol: AnyCommitProtocol): Promise<Cluster> {
  const cluster = new Cluster();
  const nodes = await Promise.all(['a', 'b', 'c', 'reader'].map((id) => cluster.open(id, { protocol })));
  cluster.ledgers.reader!.vote = 'read-only';
  for (let i = 0; i < 24; i++) {
    nodes[0]!.commit(`t${i}`, i % 3 === 0 ? ['b'] : ['a', 'b', 'c', 'reader']).catch(() => {});
    await cluster.clock.run(0.5);
  }
  for (const node of nodes) await cluster.crash(node);
  return cluster;
}

describe.each(protocols)('the journal of %s', (_, protocol) => {
  it('has the same state after a checkpoint as after all its records', async () => {
    const { journals } = await crashAtWork(protocol);
    for (const [id, journal] of Object.entries(journals)) {
      const { state } = await recover(journal, protocol, id);
      const restored = protocol.initialState(id);
      for (const record of protocol.recordsOf(state)) protocol.replay(restored, protocol.parseRecord(record));
      expect(restored).toEqual(state);
    }
  });

  it('is refused by another protocol', async () => {
    const { journals } = await crashAtWork(protocol);
    const other = { ...protocols.find(([, one]) => one !== protocol)![1], name: protocol.name };
    await expect(recover(journals.b!, other, 'b')).rejects.toMatchObject({ code: 'malformed' });
  });
});

it('a checkpoint of many blocks brings back transactions in doubt, and what operators did', async () => {
  const [protocol, store] = [twoPhaseCommit(), new MemoryStore()];
  const journal = new MemoryJournal({ store });
  const checkpoint = vi.spyOn(journal, 'checkpoint');
  const { state, opened } = await recover(journal, protocol, 'a');
  const record = {
    type: 'prepared',
    transaction: 't',
    attempt: 1,
    coordinator: 'c',
    participants: ['a', 'b'],
  } as const;
  protocol.replay(state as never, record);
  await opened.append([record]);
  const reason = 'größer '.repeat(140);
  for (let i = 0; checkpoint.mock.calls.length === 0; i++)
    await opened.addSettlement({ transaction: `s${i % 500}`, settled: 'aborted', reason, at: 1.5, decided: null });
  await checkpoint.mock.results[0]!.value;
  await journal.close();
  const again = await recover(new MemoryJournal({ store }), protocol, 'a');
  expect([again.state, again.opened.settlements.all]).toEqual([state, opened.settlements.all]);
});

it('the last 10,000 commits are remembered, also through a checkpoint, and much older ones are not', () => {
  const [twoPhase, paxos] = [twoPhaseCommit(), paxosCommit({ acceptors: ['a'] })];
  const [first, second] = [twoPhase.initialState('a'), paxos.initialState('a')];
  for (let i = 0; i < 20_005; i++) {
    twoPhase.replay(first, { type: 'ended', transaction: `t${i}`, attempt: 1 });
    paxos.replay(second, { type: 'forgotten', transaction: `t${i}`, isCommitted: true });
  }
  const [third, fourth] = [twoPhase.initialState('a'), paxos.initialState('a')];
  for (const record of twoPhase.recordsOf(first)) twoPhase.replay(third, record);
  for (const record of paxos.recordsOf(second)) paxos.replay(fourth, record);
  const names = ['t0', 't10005', 't20004'];
  expect(names.map((name) => committedBefore(third, name))).toEqual([undefined, 1, 1]);
  expect(names.map((name) => remembers(fourth, name))).toEqual([false, true, true]);
});

it('a checkpoint keeps what an operator did also after the real decision has come', async () => {
  const [protocol, store] = [twoPhaseCommit(), new MemoryStore()];
  const journal = new MemoryJournal({ store });
  const checkpoint = vi.spyOn(journal, 'checkpoint');
  const { opened } = await recover(journal, protocol, 'a');
  const settlement = { transaction: 't', settled: 'aborted', reason: 'stuck', at: 1, decided: 'committed' } as const;
  await opened.addSettlement(settlement);
  const filler = { ...settlement, type: 'settlement', transaction: 'u', reason: 'x'.repeat(1000) } as const;
  while (checkpoint.mock.calls.length === 0) await opened.append(Array.from({ length: 500 }, () => filler));
  await checkpoint.mock.results[0]!.value;
  await journal.close();
  const again = await recover(new MemoryJournal({ store }), protocol, 'a');
  expect(again.opened.settlements.get('t')).toEqual(settlement);
});
