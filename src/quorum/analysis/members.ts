/** The performance figures of quorum members (capacity and latency), and the latency of a quorum. */
import type { NodeId } from '../../core/node-id.ts';
import { checkList, checkNumber } from '../../core/options.ts';
import { reached } from '../reached.ts';
import type { QuorumSystem } from '../system.ts';

/** The capacity and latency of a member, if known. */
export interface MemberFigures {
  /**
   * How many requests it can serve per unit of time: one number, or separate numbers for reads and writes.
   *
   * @defaultValue 1
   */
  readonly capacity?: number | { readonly read: number; readonly write: number };
  /** How long it takes to answer, in milliseconds. Needed for all members when you ask for latencies. */
  readonly latencyMs?: number;
}

/** Capacity and latency by member id. Missing members get the defaults. Ids that are not members are ignored. */
export type MembersFigures = Readonly<Record<NodeId, MemberFigures>>;

/** The capacity of a member, for each kind of request. */
export interface Capacity {
  readonly read: number;
  readonly write: number;
}

/** Returns a member's validated read and write capacity; 1 by default. @throws InvalidOptionError */
export function checkCapacity(members: MembersFigures, member: NodeId): Capacity {
  const capacity = members[member]?.capacity ?? 1;
  const { read, write } = typeof capacity === 'number' ? { read: capacity, write: capacity } : capacity;
  const range = { min: Number.MIN_VALUE, integer: false };
  checkNumber(`read capacity of ${member}`, read, range);
  checkNumber(`write capacity of ${member}`, write, range);
  return { read, write };
}

/** Returns a member's validated latency. @throws InvalidOptionError for a member without a latency */
export function checkLatencyMs(members: MembersFigures, member: NodeId): number {
  return checkNumber(`latencyMs of ${member}`, members[member]?.latencyMs, { min: 0, integer: false });
}

/**
 * How long it takes until a quorum has answered, if all members of `set` are asked at once. Adding members to the set
 * can shorten this time, but never lengthen it. `Infinity` if the set contains no quorum; 0 if every set is a quorum.
 *
 * @param latenciesMs - the latency of each member of the set
 */
export function quorumLatencyMs(
  system: QuorumSystem,
  set: Iterable<NodeId>,
  latenciesMs: Readonly<Record<NodeId, number>>,
): number {
  // A string such as 'abc' is accepted as a set only if each of its letters is a member id.
  const isStringOfOneLetterIds = typeof set === 'string' && [...set].every((letter) => system.members.includes(letter));
  const contacted = new Set(checkList('set', isStringOfOneLetterIds ? [...set] : set, 'members'));
  // `reached` finds the highest value that all members of some quorum reach. Negating the latencies makes it find the
  // fastest quorum.
  const negatedLatencies = system.members.map((member) =>
    contacted.has(member)
      ? -checkNumber(`latency of ${member}`, latenciesMs[member], { min: 0, integer: false })
      : -Infinity,
  );
  return Math.max(0, -reached(system, negatedLatencies));
}
