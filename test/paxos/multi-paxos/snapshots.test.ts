import { describe, expect, it } from 'vitest';
import {
  createMultiPaxos,
  initialMultiPaxosState,
  replayMultiPaxosSnapshot,
  type Ballot,
  type LogEntry,
  type MultiPaxosMessage,
} from '../../../src/entries/paxos/core.ts';
import { Member, outputsOfType } from './script.ts';

const ballot: Ballot = { round: 1, proposer: 'b' };
const entry = (index: number): LogEntry => ({ type: 'command', index, ballot, data: new Uint8Array(1) });
const accept = (chosenIndex: number, ...indexes: number[]): MultiPaxosMessage => {
  return { type: 'accept', ballot, entries: indexes.map(entry), chosenIndex, round: 1 };
};
const truncated = (snapshotIndex: number): MultiPaxosMessage => ({ type: 'truncated', ballot, snapshotIndex });
const membership = { voters: ['a', 'b'].map((id) => ({ id, address: null })), learners: [] };
/** A follower with two chosen entries. */
const follower = (): Member => new Member().receive('b', accept(2, 1, 2)).flush();

describe('Multi-Paxos member that is far behind', () => {
  it('fetches one checkpoint at a time', () => {
    const member = follower().receive('b', truncated(9));
    expect(outputsOfType(member, 'fetchCheckpoint')).toMatchObject([{ from: 'b', index: 9 }]);
    expect(outputsOfType(member.receive('b', truncated(10)), 'fetchCheckpoint')).toEqual([]);
  });

  it('fetches a checkpoint again after a failed install', () => {
    const member = follower().receive('b', truncated(9)).command({ type: 'installFailed' });
    expect(outputsOfType(member.receive('b', truncated(9)), 'fetchCheckpoint')).toHaveLength(1);
  });

  it('does not fetch a checkpoint that covers no new entries', () => {
    expect(outputsOfType(follower().receive('b', truncated(2)), 'fetchCheckpoint')).toEqual([]);
  });

  it('stops campaigning when a peer replies `truncated`', () => {
    const member = new Member().campaign().flush();
    member.receive('b', { type: 'truncated', ballot: { round: 1, proposer: 'a' }, snapshotIndex: 9 });
    expect(member.state.role).toBe('follower');
  });

  it('continues after the installed checkpoint and adopts its membership', () => {
    const member = follower().receive('b', accept(2, 10)).flush().receive('b', truncated(9));
    member.command({ type: 'installed', index: 9, membership });
    expect(outputsOfType(member, 'membership')).toEqual([{ type: 'membership', membership }]);
    expect(member.state).toMatchObject({ lastApplied: 9, acceptedIndex: 10 });
  });

  it('drops a local snapshot request made during a checkpoint fetch', () => {
    const member = follower().receive('b', truncated(9)).command({ type: 'snapshot', index: 2 });
    expect(outputsOfType(member, 'checkpoint')).toEqual([]);
    expect(outputsOfType(member.command({ type: 'installed', index: 9, membership }), 'checkpoint')).toEqual([]);
  });
});

describe('Multi-Paxos snapshot', () => {
  it('is stored once', () => {
    const member = follower().command({ type: 'snapshot', index: 2 });
    expect(outputsOfType(member, 'checkpoint')).toHaveLength(1);
    expect(outputsOfType(member.receive('b', accept(2)), 'checkpoint')).toEqual([]);
  });

  it('replaces all earlier memberships with the latest', () => {
    const change: LogEntry = { type: 'membership', index: 3, ballot, data: membership };
    const member = follower().receive('b', { type: 'accept', ballot, entries: [change], chosenIndex: 3, round: 1 });
    member.flush().command({ type: 'compacted', index: 3, firstIndex: 4 });
    expect(member.state.memberships).toEqual([{ index: 3, data: membership }]);
  });
});

describe('replayMultiPaxosSnapshot', () => {
  const state = initialMultiPaxosState({ id: 'a' });
  replayMultiPaxosSnapshot(state, { index: 9, firstIndex: 10, voteCount: 12, membership });

  it('marks the log as already containing commands', () => {
    expect(state.hasCommands).toBe(true);
  });

  it('restores the number of the next vote', () => {
    const member = createMultiPaxos({ id: 'a' }, structuredClone(state));
    member.step({ type: 'message', from: 'b', message: accept(9, 10) }, 0);
    expect(member.take().writes).toContainEqual(expect.objectContaining({ type: 'vote', number: 13 }));
  });
});

describe('Multi-Paxos log', () => {
  it('keeps at most `logMemoryBytes` of applied entries in memory', () => {
    const member = new Member(undefined, { logMemoryBytes: 200 });
    for (let index = 1; index <= 20; index++) member.receive('b', accept(index, index)).flush();
    member.receive('b', accept(20));
    expect(member.state.log.bytes).toBeLessThanOrEqual(200);
  });

  it('acknowledges an entry only once', () => {
    const member = new Member().receive('b', { ...accept(0, 1), round: 0 } as MultiPaxosMessage);
    expect(member.messages).toHaveLength(1);
    expect(member.flush().messages).toEqual([]);
  });
});

describe('a snapshot from before the last membership change', () => {
  const entries: LogEntry[] = [{ type: 'membership', index: 4, ballot, data: membership }];
  const change: MultiPaxosMessage = { type: 'accept', ballot, entries, chosenIndex: 4, round: 1 };
  const former = { voters: ['a', 'b', 'c'].map((id) => ({ id, address: null })), learners: [] };

  it('records the membership in effect at its index, even after a compaction', () => {
    const member = follower().receive('b', accept(3, 3), change).flush();
    member.command({ type: 'compacted', index: 1, firstIndex: 2 }).command({ type: 'snapshot', index: 3 });
    expect(outputsOfType(member, 'checkpoint')).toMatchObject([{ header: { index: 3, membership: former } }]);
  });

  it('does not roll back entries that were chosen during the fetch', () => {
    const member = follower().receive('b', truncated(3)).receive('b', accept(3, 3), change, accept(4, 5)).flush();
    member.command({ type: 'installed', index: 3, membership: former });
    expect(outputsOfType(member, 'membership')).toEqual([{ type: 'membership', membership }]);
    expect(member.state).toMatchObject({ chosenIndex: 4, acceptedIndex: 5, lastApplied: 4 });
  });
});

it('a late compaction does not replace a newer checkpoint', () => {
  const member = follower().receive('b', truncated(9)).command({ type: 'installed', index: 9, membership });
  expect(member.command({ type: 'compacted', index: 2, firstIndex: 3 }).state.log.snapshotIndex).toBe(9);
});

it('a checkpoint that is offered in another ballot is not fetched', () => {
  const member = follower().receive('c', { type: 'truncated', ballot: { round: 1, proposer: 'c' }, snapshotIndex: 9 });
  expect(outputsOfType(member, 'fetchCheckpoint')).toEqual([]);
});
