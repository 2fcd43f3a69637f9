/** Evaluates a quorum system against votes, a set of members, or log indexes. */
import { isPromise } from '../core/callback-results.ts';
import { InvalidOptionError } from '../core/errors.ts';
import type { NodeId } from '../core/node-id.ts';
import { checkList } from '../core/options.ts';
import { hasReached, highestReached } from './reached.ts';
import type { QuorumSystem } from './system.ts';

/** The result of a vote. `won`: a quorum said yes. `lost`: no quorum can say yes any more. `pending`: still open. */
export type VoteResult = 'won' | 'lost' | 'pending';

/**
 * Each member's vote as a number: 1 for yes, 0 for no vote yet, -1 for no. A vote is won if a quorum is at 1, and can
 * still be won if a quorum is at 0 or above. Reused to avoid allocation.
 */
const scratchVotes: number[] = [];

/**
 * Returns the result of a vote, as early as it can be known. Votes of non-members are ignored. O(parts), and allocates
 * nothing.
 *
 * In a system without members, `tally` returns `won` and `committedIndex` returns `Infinity`, so that `joint` can
 * ignore an empty group.
 *
 * @param votes - true for yes and false for no, by member; omit members that have not voted
 * @throws InvalidOptionError unless `votes` is an object of booleans; a Map is rejected
 */
export function tally(system: QuorumSystem, votes: Readonly<Record<NodeId, boolean>>): VoteResult {
  const { members } = system;
  for (let i = 0; i < members.length; i++) {
    const vote = votes[members[i]!] as boolean | null | undefined;
    scratchVotes[i] = vote === true ? 1 : vote === false ? -1 : 0;
    if (scratchVotes[i] === 0 && vote !== undefined && vote !== null)
      throw new InvalidOptionError(`the vote of ${members[i]}`, vote, 'true or false');
  }
  if (hasReached(system, scratchVotes, 1)) return 'won';
  return hasReached(system, scratchVotes, 0) ? 'pending' : 'lost';
}

/** Whether a set of members contains a quorum. @throws InvalidOptionError */
export function isQuorum(system: QuorumSystem, set: Iterable<NodeId>): boolean {
  const votes: Record<NodeId, boolean> = {};
  for (const member of checkList('set', set, 'members')) {
    if (Array.isArray(member) || isPromise(member))
      throw new InvalidOptionError('a member of set', member, 'an id; for a Map, pass map.keys()');
    votes[member] = true;
  }
  return tally(system, votes) === 'won';
}

/**
 * Returns the commit index: the highest log index that a quorum has reached. `Infinity` for a system without members.
 * Allocates nothing.
 *
 * @param indexes - one for each of `system.members`, in that order; `undefined`, `null` and NaN count as 0
 * @throws InvalidOptionError for an index that cannot be compared, such as a promise
 * @throws RangeError when there are fewer indexes than members
 */
export function committedIndex(system: QuorumSystem, indexes: ArrayLike<number>): number {
  const { length } = system.members;
  if (!(indexes.length >= length))
    throw new RangeError(`indexes has length ${indexes.length}; pass one index for each of the ${length} members`);
  return highestReached(system, indexes, 0);
}
