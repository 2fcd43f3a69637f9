import { describe, expect, it } from 'vitest';
import { openRequests } from '../../../../src/entries/host.js';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.js';
import { CheckpointTransfers } from '../../../../src/replication/paxos/multi-paxos/checkpoints.js';
import { resolveNodeOptions } from '../../../../src/replication/paxos/multi-paxos/node-options.js';
import { snapshotHeader } from '../../../../src/replication/paxos/multi-paxos/record-codec.js';
import { forgetful, partsOf } from '../../log/house-scenes.js';
import { founding, leaderOf, Member, told } from './script.js';

const ballotOf = (proposer: string, round = 1) => ({ round, proposer });

describe('a member of Multi-Paxos', () => {
  it.each([
    ['itself', 'a', 'a'],
    ['a member that uses the ballot of another', 'b', 'c'],
  ])('accepts nothing from %s', (_, from, proposer) => {
    const member = new Member().hears(from, {
      type: 'accept',
      ballot: ballotOf(proposer),
      entries: [],
      chosenIndex: 0,
      round: 1,
    });
    expect([member.messages, member.state.leader]).toEqual([[], null]);
  });

  it('that does not lead refuses a change of members', () => {
    const member = new Member().does({ type: 'changeMembers', id: 1, change: { type: 'remove', member: 'c' } });
    expect(told(member, 'refused')).toMatchObject([{ id: 1, reason: 'notLeader' }]);
  });

  it('that leads gives up only the change that is cancelled', () => {
    const change = { type: 'add', member: { id: 'd', address: null }, as: 'voter' } as const;
    const leader = leaderOf().does({ type: 'changeMembers', id: 2, change }).does({ type: 'cancelChange', id: 1 });
    expect([told(leader, 'lost'), leader.state.change?.id]).toEqual([[], 2]);
  });

  it('is not shut out by a stranger that claims to know another journal', () => {
    const reply = { type: 'introductionReply', identity: 'mine', known: 'another' } as const;
    expect(told(new Member(founding(false)).hears('z', reply), 'denied')).toEqual([]);
    expect(told(new Member(founding(false)).hears('b', reply), 'denied')).toHaveLength(1);
  });

  it('tells a candidate the votes that have left memory, unless it has promised more meanwhile', () => {
    const ballot = ballotOf('b');
    const entries = [1, 2].map((index) => ({ type: 'command', index, ballot, data: Uint8Array.of(index) }) as const);
    const asked = () => {
      const member = new Member(founding(), { logMemoryBytes: 0 });
      member.hears('b', { type: 'accept', ballot, entries, chosenIndex: 2, round: 0 }).stores();
      member.at(member.state.timers.election - 1).hears('b', { type: 'prepare', ballot: ballotOf('b', 2), from: 1 });
      return { member, logRead: { type: 'logRead', reader: told(member, 'readLog')[0]!.reader, entries } as const };
    };
    const first = asked();
    const votes = entries.map((entry) => ({ entry }));
    expect(first.member.does(first.logRead).messages).toMatchObject([
      { message: { type: 'promised', votes, next: 3 } },
    ]);
    const { member, logRead } = asked();
    member.hears('b', { type: 'prepare', ballot: ballotOf('b', 3), from: 3 });
    expect(member.does(logRead).messages).toEqual([]);
  });
});

describe('the checkpoint of another member', () => {
  const membership = { voters: [{ id: 'a', address: null }], learners: [] };
  const data = snapshotHeader.encode({ index: 4, firstIndex: 5, voteCount: 0, membership });

  it.each([
    ['is gone', null, 'was replaced'],
    ['is older than it said', { sequence: 1, size: data.length, data }, 'ends at 4, before 5'],
    ['comes in empty pieces', { sequence: 1, size: 9, data: new Uint8Array(0) }, 'other than a piece'],
    ['is something else', 'text', 'other than a piece'],
  ])('is not stored when it %s', async (_, piece, message) => {
    const network = new MemoryNetwork();
    const parts = partsOf('a', ['a'], network);
    const transfers = new CheckpointTransfers(resolveNodeOptions({ ...parts, stateMachine: forgetful }));
    await using other = openRequests(network.transport('b').channel('multi-paxos/checkpoints'), {
      handler: () => piece,
    });
    await expect(other.request('a', 'all')).rejects.toMatchObject({ code: 'malformed' });
    const fetched = transfers.fetch({ type: 'fetchCheckpoint', from: 'b', index: 5, keepFrom: 1, carry: [] }, () => {});
    await expect(fetched).rejects.toThrow(message);
    expect(await parts.journal.readCheckpoint('multi-paxos', 0, 1)).toBeNull();
    transfers.close();
  });
});

it('a checkpoint counts as being sent for an election timeout after a piece was asked for', async () => {
  const network = new MemoryNetwork();
  const clock = new VirtualClock();
  const options = resolveNodeOptions({ ...partsOf('a', ['a'], network), clock, stateMachine: forgetful });
  const transfers = new CheckpointTransfers(options);
  await using other = openRequests(network.transport('b').channel('multi-paxos/checkpoints'));
  await other.request('a', 0);
  await clock.run(options.paxos.electionTimeoutMs - 1);
  expect(transfers.isSending()).toBe(true);
  await clock.run(1);
  expect(transfers.isSending()).toBe(false);
  transfers.close();
});
