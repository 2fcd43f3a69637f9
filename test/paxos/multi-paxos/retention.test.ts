import { describe, expect, it } from 'vitest';
import {
  createMultiPaxos,
  initialMultiPaxosState,
  replayMultiPaxos,
  replayMultiPaxosSnapshot,
  type Ballot,
} from '../../../src/entries/paxos/core.ts';
import { bootstrapRecords, Member } from './script.ts';

const first: Ballot = { round: 1, proposer: 'a' };
const ENTRIES = 100;
/** Retain between 10 and 40 entries behind a snapshot. */
const LIMITS = { trailingEntries: 10, maxTrailingEntries: 40, electionTimeoutMs: 100 };

/** A leader with 100 entries, all chosen and applied. `b` has all of them, and `c` has `acceptedByC`. */
function leader(acceptedByC: number): Member {
  const member = new Member(bootstrapRecords(), LIMITS).campaign().flush();
  member.receive('b', { type: 'promised', ballot: first, from: 1, votes: [], next: null }).flush();
  const payloads = Array.from({ length: ENTRIES }, (_, i) => Uint8Array.of(i));
  member.command({ type: 'propose', id: 1, payloads }).flush();
  accepts(member, 'b', ENTRIES);
  accepts(member, 'c', acceptedByC);
  expect(member.state.lastApplied).toBe(ENTRIES);
  return member;
}

function accepts(member: Member, from: string, acceptedIndex: number): void {
  member.receive(from, { type: 'accepted', ballot: first, acceptedIndex, round: 0 });
}

/** Snapshots the whole log and returns the first retained index. */
function keptFrom(member: Member): number | undefined {
  const { outputs } = member.command({ type: 'snapshot', index: ENTRIES });
  return outputs.flatMap(({ output }) => (output.type === 'checkpoint' ? [output.header.firstIndex] : []))[0];
}

describe('log retention after a snapshot', () => {
  it('keeps `trailingEntries` entries', () => {
    expect(keptFrom(leader(ENTRIES))).toBe(91);
  });

  it('keeps the entries that a responsive member still needs', () => {
    expect(keptFrom(leader(70))).toBe(71);
  });

  it('keeps at most `maxTrailingEntries`, even if a member needs more', () => {
    expect(keptFrom(leader(20))).toBe(61);
  });

  it('keeps no extra entries for an unresponsive member', () => {
    const member = leader(70);
    const lastHeard = member.state.timers.quorum;
    accepts(member.at(lastHeard - 1), 'b', ENTRIES);
    accepts(member.at(lastHeard + 1), 'b', ENTRIES);
    expect(keptFrom(member)).toBe(91);
  });

  it('keeps the entries after a checkpoint being fetched, even once a newer checkpoint exists', () => {
    const member = leader(20);
    member.command({ type: 'compacted', index: 75, firstIndex: 70 });
    member.command({ type: 'compacted', index: 85, firstIndex: 70 });
    expect(keptFrom(member)).toBe(70);
  });

  it('keeps the entries needed by a member slightly behind the last snapshot', () => {
    const member = leader(72);
    member.command({ type: 'compacted', index: 75, firstIndex: 70 });
    expect(keptFrom(member)).toBe(73);
  });
});

describe('two overlapping checkpoints', () => {
  /** Completes two checkpoints: the first retains only 10 entries, and the second tries to retain more for `c`. */
  const store = (member: Member): Member => {
    member.command({ type: 'compacted', index: 90, firstIndex: 81 });
    return member.command({ type: 'compacted', index: 95, firstIndex: 71 });
  };

  it('the second checkpoint cannot restore entries that the first discarded', () => {
    expect(store(leader(70)).state.log).toMatchObject({ snapshotIndex: 95, firstIndex: 81 });
  });

  it('a later checkpoint at the same index may retain fewer entries', () => {
    const member = store(leader(70)).command({ type: 'compacted', index: 95, firstIndex: 86 });
    expect(member.state.log).toMatchObject({ snapshotIndex: 95, firstIndex: 86 });
  });

  it('after a restart, the log starts at the first entry actually on disk', () => {
    const state = initialMultiPaxosState({ id: 'a' });
    const membership = { voters: [], learners: [] };
    replayMultiPaxosSnapshot(state, { index: 95, firstIndex: 71, voteCount: 70, membership });
    for (const record of leader(70).records) {
      if (record.type === 'vote' && record.number > 80) replayMultiPaxos(state, record);
    }
    expect(createMultiPaxos({ id: 'a' }, state).state().log).toMatchObject({ snapshotIndex: 95, firstIndex: 81 });
  });
});
