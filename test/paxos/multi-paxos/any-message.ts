import * as fc from 'fast-check';
import { isNodeId } from '../../../src/entries/core.ts';
import type { Member, Membership } from '../../../src/entries/host.ts';
import { compareBallots, type Ballot } from '../../../src/paxos/ballot.ts';
import type { LogEntry, MultiPaxosRecord, Vote } from '../../../src/paxos/multi-paxos/entry.ts';
import type { MultiPaxosMessage } from '../../../src/paxos/multi-paxos/messages.ts';

const count = fc.oneof(fc.nat({ max: 20 }), fc.maxSafeNat());
const logIndex = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER - 1 });
const nodeId = fc.stringMatching(/^[\x21-\x7e]{1,8}$/).filter(isNodeId);
const identity = fc.string({ minLength: 1, maxLength: 64 });
/** Biased towards a few values, so that equal ballots occur. */
const ballot: fc.Arbitrary<Ballot> = fc.record({
  round: fc.oneof(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER })),
  proposer: fc.oneof(fc.constantFrom('a', 'b'), nodeId),
});

const learnerOrVoter = fc.record({ id: nodeId, address: fc.option(fc.string()), votes: fc.boolean() });

/** An arbitrary membership with at least one voter. */
const membership: fc.Arbitrary<Membership> = fc
  .uniqueArray(learnerOrVoter, { selector: ({ id }) => id, minLength: 1, maxLength: 5 })
  .map(([first, ...rest]) => {
    const all = [{ ...first!, votes: true }, ...rest].sort((a, b) => (a.id < b.id ? -1 : 1));
    const membersWhere = (votes: boolean): Member[] =>
      all.filter((member) => member.votes === votes).map(({ id, address }) => ({ id, address }));
    return { voters: membersWhere(true), learners: membersWhere(false) };
  });

/** An entry's type and data, without its index and ballot. */
const content = fc.oneof(
  fc.record({ type: fc.constant('command' as const), data: fc.uint8Array({ maxLength: 20 }) }),
  fc.constant({ type: 'noop' as const, data: null }),
  fc.record({ type: fc.constant('membership' as const), data: membership }),
);

/** The highest of these ballots. */
function highest(...ballots: readonly Ballot[]): Ballot {
  return ballots.reduce((a, b) => (compareBallots(a, b) > 0 ? a : b));
}

const vote: fc.Arbitrary<Vote> = fc
  .record({ content, index: logIndex, proposedIn: ballot, acceptedIn: ballot })
  .map(({ content, index, proposedIn, acceptedIn }) => {
    const entry: LogEntry = { ...content, index, ballot: proposedIn };
    return { ballot: highest(proposedIn, acceptedIn), entry };
  });

const accept = fc
  .record({
    first: fc.integer({ min: 1, max: 1e9 }),
    contents: fc.array(fc.record({ content, ballot }), { maxLength: 5 }),
    ballot,
    chosenIndex: count,
    round: count,
  })
  .map(({ first, contents, chosenIndex, round, ...rest }): MultiPaxosMessage => {
    const entries = contents.map(({ content, ballot }, i): LogEntry => ({ ...content, index: first + i, ballot }));
    const ballot = highest(rest.ballot, ...entries.map((entry) => entry.ballot));
    return { type: 'accept', ballot, entries, chosenIndex, round };
  });

const promised = fc
  .record({ ballot, from: fc.integer({ min: 1, max: 1e9 }), votes: fc.array(vote, { maxLength: 4 }), gap: fc.nat(3) })
  .map(({ from, votes: unindexed, gap, ...rest }): MultiPaxosMessage => {
    const votes = unindexed.map(({ ballot, entry }, i) => ({
      ballot,
      entry: { ...entry, index: from + i * (gap + 1) + gap },
    }));
    const ballot = highest(rest.ballot, ...votes.map((vote) => vote.ballot));
    const next = votes.length === 0 || gap === 0 ? null : votes.at(-1)!.entry.index + gap;
    return { type: 'promised', ballot, from, votes, next };
  });

const type = <T extends string>(name: T): fc.Arbitrary<T> => fc.constant(name);

/** Any message that a node may send. */
export const message: fc.Arbitrary<MultiPaxosMessage> = fc.oneof(
  accept,
  fc.record({ type: type('accepted'), ballot, acceptedIndex: count, round: count }),
  fc.record({ type: type('prepare'), ballot, from: logIndex }),
  promised,
  fc
    .tuple(ballot, ballot)
    .filter(([a, b]) => compareBallots(a, b) !== 0)
    .map(([a, b]): MultiPaxosMessage => {
      const promised = highest(a, b);
      return { type: 'refused', ballot: promised === a ? b : a, promised };
    }),
  fc.record({ type: type('truncated'), ballot, snapshotIndex: logIndex }),
  fc.record({ type: type('readIndex'), ask: logIndex, incarnation: count }),
  fc.record({ type: type('readIndexReply'), ask: logIndex, incarnation: count, index: count }),
  fc.record({ type: type('introduction'), identity }),
  fc.record({ type: type('introductionReply'), identity, known: identity }),
);

/** Any record that a node may write. */
export const record: fc.Arbitrary<MultiPaxosRecord> = fc.oneof(
  fc
    .record({ vote, number: logIndex, chosenIndex: count })
    .map(({ vote, number, chosenIndex }): MultiPaxosRecord => ({ type: 'vote', number, chosenIndex, ...vote })),
  fc.record({ type: type('ballots'), promised: fc.option(ballot), begun: fc.option(ballot), chosenIndex: count }),
  fc.record({ type: type('founding'), membership, identity, admitted: fc.boolean() }),
  fc.constant({ type: 'introduced' as const }),
  fc.record({ type: type('acquaintance'), member: nodeId, identity }),
);
