import { expect, it, vi } from 'vitest';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.ts';
import { paxosCommit, twoPhaseCommit } from '../../../../src/entries/transaction/commit.ts';
import { committedAttempt } from '../../../../src/services/transaction/commit/two-phase/state.ts';
import { hasRememberedDecision } from '../../../../src/services/transaction/paxos-commit/state.ts';
import { recover } from './journal-fixtures.ts';

it('a multi-block checkpoint restores in-doubt transactions and operator settlements', async () => {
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

it('a node remembers the last 10,000 commits across a checkpoint, and evicts much older commits', () => {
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
  expect(names.map((name) => committedAttempt(third, name))).toEqual([undefined, 1, 1]);
  expect(names.map((name) => hasRememberedDecision(fourth, name))).toEqual([false, true, true]);
});
