import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { initialMultiPaxosState } from '../../../src/entries/paxos/core.ts';
import type { LogEntry } from '../../../src/paxos/multi-paxos/entry.ts';
import { evictSettled } from '../../../src/paxos/multi-paxos/state.ts';
import {
  ballotAt,
  compact,
  emptyVotes,
  entryAt,
  lowestVoteNumberFrom,
  lastIndex,
  evictIfOverLimit,
  storedBallotAt,
  addVote,
  locateVotes,
  evictBelow,
  inLogOrder,
  spanToRead,
} from '../../../src/paxos/multi-paxos/vote-log.ts';

const ballot = { round: 1, proposer: 'a' };
const entry = (index: number): LogEntry => ({ type: 'command', index, ballot, data: new Uint8Array(1) });

describe('vote log', () => {
  it("tracks the ballot and journal position of each slot's last vote, in any arrival order", async () => {
    const cast = fc.record({ index: fc.integer({ min: 1, max: 12 }), round: fc.integer({ min: 1, max: 3 }) });
    await fc.assert(
      fc.property(fc.array(cast, { maxLength: 60 }), (votes) => {
        const log = emptyVotes(50 * 65);
        const naive = new Map<number, number>();
        const rounds = new Map<number, number>();
        for (const { index, round } of votes) {
          naive.set(index, addVote(log, { round, proposer: 'a' }, entry(index)));
          rounds.set(index, round);
        }
        for (const [index, number] of naive) expect(locateVotes(log, index).number).toBe(number);
        for (let index = 1; index <= 12; index++) expect(ballotAt(log, index)?.round).toBe(rounds.get(index));
        const voted = [...naive].filter(([index]) => index >= 5).map(([, number]) => number);
        if (voted.length > 0) expect(lowestVoteNumberFrom(log, 5)).toBeLessThanOrEqual(Math.min(...voted));
      }),
    );
  });

  it("stores consecutive votes as one run, and starts another for a new leader's re-proposals", () => {
    const log = emptyVotes(50 * 65);
    for (let index = 1; index <= 100; index++) addVote(log, ballot, entry(index));
    expect(log.runs).toEqual([{ index: 1, number: 1, ballot }]);
    const higher = { round: 2, proposer: 'b' };
    for (let index = 96; index <= 110; index++) addVote(log, higher, entry(index));
    expect(log.runs).toEqual([
      { index: 1, number: 1, ballot },
      { index: 96, number: 101, ballot: higher },
    ]);
    expect([ballotAt(log, 95), ballotAt(log, 96)]).toEqual([ballot, higher]);
    expect(locateVotes(log, 90)).toEqual({ number: 90, count: 6 });
  });

  it('reads only the last votes of evicted entries, starting with the wanted entry, in any arrival order', async () => {
    const votes = fc.array(fc.integer({ min: 1, max: 14 }), { maxLength: 30 });
    const rest = fc.shuffledSubarray([1, 2, 3, 4, 5, 6, 7, 8, 9, 10], { minLength: 10 });
    await fc.assert(
      fc.property(votes, rest, fc.integer({ min: 1, max: 4 }), (early, late, firstIndex) => {
        const log = emptyVotes(0);
        const journal = [...early, ...late.filter((index) => !early.includes(index))].map(entry);
        for (const vote of journal) addVote(log, ballot, vote);
        compact(log, 5, firstIndex);
        evictBelow(log, 11);
        for (let index = firstIndex; index <= 10; index++) {
          const { from, to } = spanToRead(log, index);
          const read = journal.slice(from - 1, to);
          const isLast = (vote: LogEntry) => vote === journal.findLast((other) => other.index === vote.index);
          expect(read.every((vote) => vote.index <= 10 && isLast(vote))).toBe(true);
          for (let count = 1; count <= read.length; count++) {
            const offsets = inLogOrder(read.slice(0, count)).map((vote) => vote.index - index);
            expect(offsets).toEqual([...Array(Math.max(offsets.length, 1)).keys()]);
          }
        }
      }),
    );
  });

  it('reads many runs at once, and finds the lowest number among 200,000 runs', () => {
    const log = emptyVotes(0);
    for (let index = 1; index < 200_000; index += 2)
      for (const at of [index + 1, index]) addVote(log, ballot, entry(at));
    evictBelow(log, 101);
    expect([spanToRead(log, 1), spanToRead(log, 2)]).toEqual([
      { from: 2, to: 2 },
      { from: 1, to: 100 },
    ]);
    expect(lowestVoteNumberFrom(log, 3)).toBe(3);
  });

  it('returns null for slots with no vote', () => {
    const log = emptyVotes(50 * 65);
    addVote(log, ballot, entry(3));
    expect(lastIndex(log)).toBe(3);
    expect([entryAt(log, 1), ballotAt(log, 2), entryAt(log, 4)]).toEqual([null, null, null]);
  });

  it('evicts the oldest entries from memory, and drops the votes covered by a snapshot', () => {
    const log = emptyVotes(50 * 65);
    for (let index = 1; index <= 100; index++) addVote(log, ballot, entry(index));
    evictIfOverLimit(log, 90);
    expect([log.memoryFrom, log.bytes]).toEqual([76, 25 * 65]);
    compact(log, 80, 61);
    expect([log.snapshotIndex, log.firstIndex, log.memoryFrom, lowestVoteNumberFrom(log, 61)]).toEqual([
      80, 61, 76, 61,
    ]);
    compact(log, 100, 101);
    expect([log.entries.length, log.bytes, lowestVoteNumberFrom(log, 101)]).toEqual([0, 0, 101]);
  });
});

it('the vote log counts but does not store a replayed vote for a compacted slot', () => {
  const log = emptyVotes(1000);
  const cast = { round: 1, proposer: 'a' };
  compact(log, 5, 6);
  addVote(log, cast, { type: 'noop', index: 5, ballot: cast, data: null }, 9);
  expect(log).toMatchObject({ voteCount: 9, bytes: 0, runs: [], entries: [] });
  expect(storedBallotAt(log, 5)).toBeNull();
});

it.each([
  ['a follower evicts', { role: 'follower' }, 76],
  ['a follower that installs a snapshot keeps', { role: 'follower', installing: true }, 11],
  ['a leader keeps', { role: 'leader' }, 11],
] as const)('beyond its memory limit, %s the chosen entries that it has not applied', (_, member, memoryFrom) => {
  const log = emptyVotes(50 * 65);
  for (let index = 1; index <= 100; index++) addVote(log, ballot, entry(index));
  const progress = { acceptedIndex: 100, chosenIndex: 100, lastApplied: 10 };
  evictSettled({ ...initialMultiPaxosState({ id: 'a' }), ...member, ...progress, log });
  expect(log.memoryFrom).toBe(memoryFrom);
});
