import { expect, it } from 'vitest';
import { createDivergenceChecks, LogSampler } from '../../../src/paxos/multi-paxos/divergence-checks.ts';

const ballot = (round: number) => ({ round, proposer: 'a' });
const entry = (index: number, round = 3) => ({ index, ballot: ballot(round) });
const accepted = (acceptedIndex: number, round = 1, ballotRound = 5) =>
  ({ type: 'accepted', acceptedIndex, round, ballot: ballot(ballotRound) }) as never;

/** A leader with entries 2 to 7 of round 3. Those from 4 are in memory, and those up to 5 are chosen. */
function leader() {
  const log = {
    firstIndex: 2,
    memoryFrom: 4,
    entries: [4, 5, 6, 7].map((index) => entry(index)),
    runs: [{ ...entry(2), number: 12 }],
  };
  const state = {
    role: 'leader',
    ballot: ballot(5),
    startIndex: 4,
    chosenIndex: 5,
    acceptedIndex: 7,
    log,
    peers: [{ id: 'b' }, { id: 'c' }],
  };
  const sent: string[] = [];
  const reads: (() => void)[] = [];
  const samples = new LogSampler({
    state: state as never,
    send: (to, { chosenIndex }) => sent.push(`${to}${chosenIndex}`),
    read: (number, take) => reads.push(() => take(entry(number - 10) as never)),
  });
  return { state, sent, reads, samples, divergenceChecks: createDivergenceChecks(state as never) };
}

it('`confirms` counts only current-ballot replies for entries that this leader appended', () => {
  const { divergenceChecks: evidence } = leader();
  expect([accepted(4), accepted(5), accepted(9), accepted(5, 1, 4)].map((one) => evidence.confirms(one))).toEqual([
    0, 5, 7, 0,
  ]);
});

it('`lacks` reports data loss only if a later same-ballot reply acknowledges fewer entries', () => {
  const { divergenceChecks: evidence } = leader();
  const answers = [accepted(5, 2), accepted(6, 2), accepted(5, 1), accepted(5, 2, 4)];
  expect(answers.map((one) => evidence.lacks(one, { leaderTerm: 5, index: 6, round: 1 }))).toEqual([
    true,
    false,
    false,
    false,
  ]);
});

it.each([
  ['chosen by both members', [entry(4), entry(5, 2)], 9, 5],
  ['chosen only by the sender', [entry(6, 4)], 9, 0],
  ['chosen only locally', [entry(5, 4)], 4, 0],
  ['newer than the stored vote', [entry(3, 4)], 9, 3],
  ['older than the stored vote', [entry(3, 2)], 9, 0],
])(
  '`contradicts` checks whether a differing entry conflicts with the log when it is %s',
  (_, entries, chosenIndex, index) => {
    expect(leader().divergenceChecks.contradicts({ type: 'accept', entries, chosenIndex } as never, 'b')).toBe(index);
  },
);

it('a leader resends a sample log entry only after missed rounds, a reconnection or an election', () => {
  const { samples, sent, state } = leader();
  for (const round of [1, 2, 1, 3]) for (const id of 'bx') samples.received(id, accepted(3 + round, round));
  expect(sent).toEqual(['b4']);
  samples.received('b', accepted(7, 5));
  samples.sendAgain();
  samples.received('b', accepted(7, 6));
  state.ballot = ballot(6);
  samples.received('b', accepted(7, 7, 6));
  expect(sent).toEqual(['b4', 'b4', 'b4', 'b5']);
});

it('the log sample sent to a late member includes the last entry chosen before the election', () => {
  const { samples, sent, state } = leader();
  samples.received('b', accepted(1));
  state.chosenIndex = 7;
  samples.received('c', accepted(6));
  expect(sent).toEqual(['c5', 'c6']);
});

it.each([
  [{}, ['b3']],
  [{ role: 'follower' }, []],
  [{ ballot: ballot(6) }, []],
])('a leader discards a log sample if its role or ballot changes during the read (%j sends %j)', (change, expected) => {
  const { samples, sent, state, reads } = leader();
  samples.received('b', accepted(3));
  Object.assign(state, change);
  for (const finish of reads) finish();
  expect(sent).toEqual(expected);
});
