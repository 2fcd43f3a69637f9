import { InvalidOptionError } from '../core/errors.ts';
import { namesOf, type FixedMembers } from '../core/members.ts';
import type { NodeId } from '../core/node-id.ts';
import { makeSystem, type QuorumSystem } from './system.ts';

/** The size of a majority of `size` members: more than half. Returns 0 for 0 members. @throws InvalidOptionError */
export function majoritySize(size: number): number {
  if (typeof size !== 'number' || !(size >= 0)) throw new InvalidOptionError('size', size, 'the number of members');
  return size && (size >> 1) + 1;
}

/**
 * A quorum is more than half of the members. **Start with this one**: no system of equal members survives more
 * failures. Choose another system if members differ in weight or location, or if they cannot each handle more than half
 * of the requests. Without members, every set is a quorum, but `gather` rejects.
 *
 * @param members - a list of ids, or a record of addresses by id
 * @throws InvalidOptionError for invalid ids, or a member that is named twice
 */
export function majority(members: FixedMembers): QuorumSystem {
  return majorityOf(checkMembers('members', members));
}

/** Like {@link majority}, for ids that are known to be distinct. */
export function majorityOf(ids: readonly NodeId[]): QuorumSystem {
  return makeSystem(majoritySize(ids.length), ids);
}

/** Validates a list of members, and returns it. @throws InvalidOptionError when a member is named twice */
export function checkMembers(option: string, members: FixedMembers): readonly NodeId[] {
  const list = namesOf(option, members);
  if (new Set(list).size === list.length) return list;
  throw new InvalidOptionError(option, list.join(), 'a list without duplicates');
}

/** A buffer that {@link reachedByMajority} reuses, to avoid an allocation per call. */
const sorted: number[] = [];

/**
 * The highest value that a majority of the members has reached; `Infinity` without members. The same as `reached` of a
 * `majority`, without building the system.
 */
export function reachedByMajority(members: readonly { id: NodeId }[], valueOf: (id: NodeId) => number): number {
  for (let i = 0; i < members.length; i++) {
    const value = valueOf(members[i]!.id);
    let slot = i;
    for (; slot > 0 && sorted[slot - 1]! < value; slot--) sorted[slot] = sorted[slot - 1]!;
    sorted[slot] = value;
  }
  return members.length === 0 ? Infinity : sorted[members.length >> 1]!;
}
