import { describe, expect, it } from 'vitest';
import {
  createMultiPaxos,
  initialMultiPaxosState,
  replayMultiPaxos,
  replayMultiPaxosSnapshot,
  type Ballot,
} from '../../../../src/entries/paxos/core.js';
import { founding, Member } from './script.js';

const first: Ballot = { round: 1, proposer: 'a' };
const ENTRIES = 100;
/** Ten entries behind a snapshot stay in any case, forty at most. */
const LIMITS = { trailingEntries: 10, maxTrailingEntries: 40, electionTimeoutMs: 100 };

/** A leader of a log of a hundred entries, all chosen and applied; b has all of them, c as many as is said. */
function leader(acceptedByC: number): Member {
  const member = new Member(founding(), LIMITS).campaign().stores();
  member.hears('b', { type: 'promised', ballot: first, from: 1, votes: [], next: null }).stores();
  const payloads = Array.from({ length: ENTRIES }, (_, i) => Uint8Array.of(i));
  member.does({ type: 'propose', id: 1, payloads }).stores();
  accepts(member, 'b', ENTRIES);
  accepts(member, 'c', acceptedByC);
  expect(member.state.lastApplied).toBe(ENTRIES);
  return member;
}

function accepts(member: Member, from: string, acceptedIndex: number): void {
  member.hears(from, { type: 'accepted', ballot: first, acceptedIndex, round: 0 });
}

/** From where on the log stays behind a snapshot of everything. */
function keptFrom(member: Member): number | undefined {
  const { outputs } = member.does({ type: 'snapshot', index: ENTRIES });
  return outputs.flatMap(({ output }) => (output.type === 'checkpoint' ? [output.header.firstIndex] : []))[0];
}

describe('the log that stays behind a snapshot', () => {
  it('has as many entries as were chosen', () => {
    expect(keptFrom(leader(ENTRIES))).toBe(91);
  });

  it('has what a member that answers still needs', () => {
    expect(keptFrom(leader(70))).toBe(71);
  });

  it('has no more than the most that was chosen, whatever is needed', () => {
    expect(keptFrom(leader(20))).toBe(61);
  });

  it('is not longer for a member that does not answer', () => {
    const member = leader(70);
    const lastHeard = member.state.timers.quorum;
    accepts(member.at(lastHeard - 1), 'b', ENTRIES);
    accepts(member.at(lastHeard + 1), 'b', ENTRIES);
    expect(keptFrom(member)).toBe(91);
  });

  it('has what follows the checkpoint that a member is getting, even after a newer one', () => {
    const member = leader(20);
    member.does({ type: 'compacted', index: 75, firstIndex: 70 });
    member.does({ type: 'compacted', index: 85, firstIndex: 70 });
    expect(keptFrom(member)).toBe(70);
  });

  it('has what a member needs that is a little behind the last snapshot', () => {
    const member = leader(72);
    member.does({ type: 'compacted', index: 75, firstIndex: 70 });
    expect(keptFrom(member)).toBe(73);
  });
});

describe('of two checkpoints at the same time', () => {
  /** The first one was asked for while nobody needed more than 10 entries behind it, the second one for the sake of `c`. */
  const store = (member: Member): Member => {
    member.does({ type: 'compacted', index: 90, firstIndex: 81 });
    return member.does({ type: 'compacted', index: 95, firstIndex: 71 });
  };

  it('the second cannot bring back what the first has not kept', () => {
    expect(store(leader(70)).state.log).toMatchObject({ snapshotIndex: 95, firstIndex: 81 });
  });

  it('the second may keep less than the first at the same index', () => {
    const member = store(leader(70)).does({ type: 'compacted', index: 95, firstIndex: 86 });
    expect(member.state.log).toMatchObject({ snapshotIndex: 95, firstIndex: 86 });
  });

  it('the second is found with what is there after a restart', () => {
    const state = initialMultiPaxosState({ id: 'a' });
    const membership = { voters: [], learners: [] };
    replayMultiPaxosSnapshot(state, { index: 95, firstIndex: 71, voteCount: 70, membership });
    for (const record of leader(70).records) {
      if (record.type === 'vote' && record.number > 80) replayMultiPaxos(state, record);
    }
    expect(createMultiPaxos({ id: 'a' }, state).state().log).toMatchObject({ snapshotIndex: 95, firstIndex: 81 });
  });
});
