import type { Member, Membership } from '../../../src/entries/host.ts';
import { compareBallots, type Ballot } from '../../../src/paxos/ballot.ts';
import type { LogEntry, Vote } from '../../../src/paxos/multi-paxos/entry.ts';
import type { MultiPaxosMessage } from '../../../src/paxos/multi-paxos/messages.ts';
import type { Random } from './random.ts';

/** Generates a valid Multi-Paxos message. Ballots and indexes are sometimes small, so that they collide. */
export function multiPaxosMessage(random: Random, count: () => number = () => random.count()): MultiPaxosMessage {
  const ballot = anyBallot(random, count);
  switch (random.below(12)) {
    case 0:
      return { type: 'introduction', identity: random.name() };
    case 1:
      return { type: 'introductionReply', identity: random.name(), known: random.name() };
    case 2:
      return { type: 'prepare', ballot, from: toIndex(count()) };
    case 3:
      return { type: 'refused', ballot, promised: { ...ballot, round: ballot.round + 1 } };
    case 4:
      return { type: 'truncated', ballot, snapshotIndex: toIndex(count()) };
    case 5:
      return { type: 'readIndex', ask: toIndex(count()), incarnation: random.below(2) };
    case 6:
      return { type: 'readIndexReply', ask: toIndex(count()), incarnation: random.below(2), index: count() };
    case 7:
    case 8:
      return { type: 'accepted', ballot, acceptedIndex: count(), round: random.below(3) };
    case 9:
      return promised(random, ballot, count);
    default:
      return accept(random, ballot, count);
  }
}

function accept(random: Random, ballot: Ballot, count: () => number): MultiPaxosMessage {
  const first = toIndex(count());
  const entries = random.list(4, () => 0).map((_, i) => anyEntry(random, first + i, ballot));
  return { type: 'accept', ballot, entries, chosenIndex: count(), round: random.below(3) };
}

function promised(random: Random, ballot: Ballot, count: () => number): MultiPaxosMessage {
  const from = toIndex(count());
  let index = from;
  const votes = random.list(3, (): Vote => {
    index += random.below(2);
    const acceptedIn = notAbove(random, ballot);
    return { ballot: acceptedIn, entry: anyEntry(random, index++, acceptedIn) };
  });
  return { type: 'promised', ballot, from, votes, next: votes.length === 0 || random.oneIn(2) ? null : index };
}

/** Caps an index far below the maximum integer, so that later indexes still fit. */
function toIndex(count: number): number {
  return 1 + Math.min(count, 2 ** 45);
}

export function anyBallot(random: Random, count: () => number = () => random.count()): Ballot {
  return { round: toIndex(count()), proposer: random.oneIn(4) ? random.name(128) : random.pick(['a', 'b', 'c']) };
}

function notAbove(random: Random, ballot: Ballot): Ballot {
  const other = anyBallot(random, () => random.below(3));
  return random.oneIn(2) || compareBallots(other, ballot) > 0 ? ballot : other;
}

/** An entry that was first proposed in this ballot, or in a lower one. */
export function anyEntry(random: Random, index: number, acceptedIn: Ballot): LogEntry {
  const ballot = notAbove(random, acceptedIn);
  if (random.oneIn(4)) return { type: 'noop', index, ballot, data: null };
  if (random.oneIn(4)) return { type: 'membership', index, ballot, data: anyMembership(random) };
  return { type: 'command', index, ballot, data: random.bytes(random.length(8, 400)) };
}

/** Generates a membership with at least one voter. */
export function anyMembership(random: Random): Membership {
  const ids = new Set(['b', ...random.list(4, () => (random.oneIn(2) ? random.pick(['a', 'c']) : random.name()))]);
  const members = [...ids]
    .sort((a, b) => (a < b ? -1 : 1))
    .map((id) => ({ id, address: random.oneIn(2) ? null : random.name(200), votes: id === 'b' || random.oneIn(2) }));
  const membersWhere = (votes: boolean): Member[] =>
    members.filter((member) => member.votes === votes).map(({ id, address }) => ({ id, address }));
  return { voters: membersWhere(true), learners: membersWhere(false) };
}
