import { expect, it, vi } from 'vitest';
import { initialState } from '../../../src/entries/raft.ts';
import { DivergenceDetector } from '../../../src/host/log/divergence-detector.ts';
import { configurationOf } from '../../../src/raft/leader-log/configuration.ts';
import { createDivergenceChecks } from '../../../src/raft/leader-log/node/divergence-checks.ts';
import { replaySnapshot } from '../../../src/raft/leader-log/state.ts';
import { Server } from '../../raft/script.ts';

it('a leader ignores stale replies when deciding whether to report `journal-reverted`', () => {
  const state = initialState({ id: 'a', seed: 1, incarnation: 1 });
  replaySnapshot(state, { index: 9, term: 2, configuration: configurationOf([]) });
  Object.assign(state, { role: 'leader', round: 5 });
  const ignore = (): void => {};
  const evidence = createDivergenceChecks(state);
  const witness = new DivergenceDetector({
    divergenceChecks: evidence,
    state,
    isMember: () => true,
    reverted: ignore,
    diverged: ignore,
  });
  const reply = { type: 'appendEntriesReply', term: 2 } as const;
  const refusal = { ...reply, success: false, prevLogIndex: 9, conflictTerm: 0, conflictIndex: 9 } as const;
  witness.received('c', { ...reply, success: true, matchIndex: 8, round: 0 }); // may come from a former member
  witness.received('c', { ...refusal, round: 6, conflictIndex: 1 });
  witness.received('b', { ...reply, success: true, matchIndex: 9, round: 0 });
  witness.received('b', { ...refusal, round: 0 });
  witness.received('b', { ...refusal, round: 5 });
  witness.received('b', { ...refusal, round: 6, term: 1 });
  witness.received('b', { ...refusal, round: 6, prevLogIndex: 10, conflictIndex: 10 });
  expect(witness.problems).toEqual([]);
  witness.received('b', { ...refusal, round: 6 });
  expect(witness.problems).toMatchObject([{ member: 'b', reason: 'journal-reverted' }]);
});

it("a follower reports divergence if the leader's read index is below the follower's commit index", () => {
  let committed = 0;
  const diverged: unknown[] = [];
  const witness = new DivergenceDetector<object>({
    divergenceChecks: {
      leaderTerm: () => 0,
      committed: () => committed,
      confirms: () => 0,
      lacks: () => false,
      contradicts: () => 0,
    },
    state: { leader: 'b', round: 0 },
    isMember: () => true,
    reverted() {},
    diverged: (...found) => diverged.push(found),
  });
  for (const ask of [1, 2, 3]) {
    committed = 10 * ask;
    witness.sent({ type: 'readIndex', incarnation: 7, ask });
    committed += 5;
    const reply = { type: 'readIndexReply', incarnation: 7, ask, index: 0 };
    witness.received('c', reply);
    witness.received('b', { ...reply, incarnation: 6 });
    witness.received('b', { ...reply, ask: ask - 1 });
    witness.received('b', { ...reply, index: Math.min(10 * ask, 29) });
  }
  expect(diverged).toEqual([['b', 30]]);
});

it.each([
  [1, [1, 2, 2, 3], 0],
  [1, [1, 2, 3, 3], 3],
  [1, [1, 1], 2],
  [3, [3], 3],
  [4, [3, 3], 0],
])(
  '`contradicts` for an append after index %i with terms %j returns conflict index %i (0 if none)',
  (prevLogIndex, terms, index) => {
    const { state } = new Server('a', { log: [1, 2, 2, 2], committed: 3 });
    const entries = terms.slice(1).map((term) => ({ term }));
    const message = { type: 'appendEntries', prevLogIndex, prevLogTerm: terms[0], entries };
    const contradicted = (term: number) =>
      createDivergenceChecks(state).contradicts({ ...message, term } as never, 'b');
    expect([contradicted(3), contradicted(1)]).toEqual([index, 0]); // a former leader proves nothing
  },
);

function leaderDetector() {
  const reverted = vi.fn();
  const diverged = vi.fn();
  const witness = new DivergenceDetector<{ confirms?: number; lacks?: boolean; contradicts?: number }>({
    divergenceChecks: {
      leaderTerm: () => 1,
      committed: () => 0,
      confirms: ({ confirms = 0 }) => confirms,
      lacks: ({ lacks = false }) => lacks,
      contradicts: ({ contradicts = 0 }) => contradicts,
    },
    state: { leader: 'a', round: 0 },
    isMember: (id) => id !== 'x',
    reverted,
    diverged,
  });
  return { divergenceDetector: witness, reverted, diverged };
}

it('`DivergenceDetector` reports a message that contradicts a committed entry', () => {
  const { divergenceDetector: witness, diverged } = leaderDetector();
  witness.received('b', { contradicts: 1 });
  expect(diverged.mock.calls).toEqual([['b', 1]]);
});

it('`DivergenceDetector` reports a member that lost entries once, and forgets removed members', () => {
  const { divergenceDetector: witness, reverted } = leaderDetector();
  for (const message of [{ confirms: 3 }, { lacks: true }, { lacks: true }])
    for (const id of 'bcx') witness.received(id, message);
  witness.keep(['c']);
  witness.received('b', { lacks: true });
  expect(reverted.mock.calls).toMatchObject([[{ member: 'b' }], [{ member: 'c' }]]);
  expect(witness.problems).toMatchObject([{ member: 'c' }]);
});
