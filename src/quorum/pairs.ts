/** Pairs of quorum systems whose quorums must intersect: for reads and writes, and for the phases of Paxos. */
import { InvalidOptionError } from '../core/errors.ts';
import type { FixedMembers } from '../core/members.ts';
import type { NodeId } from '../core/node-id.ts';
import { checkNumber } from '../core/options.ts';
import { requireIntersection } from './intersection.ts';
import { checkMembers, majoritySize } from './majority.ts';
import { and, dual, makeSystem, or, type QuorumSystem } from './system.ts';
import { checkGrid } from './systems.ts';

/** The quorums for reads and for writes. Every read quorum intersects every write quorum. */
export interface ReadWriteSystem {
  readonly read: QuorumSystem;
  readonly write: QuorumSystem;
}

/** Distinguishes a read/write pair from a single system. */
export function isPair(system: QuorumSystem | ReadWriteSystem): system is ReadWriteSystem {
  return 'read' in system;
}

/**
 * Pairs a read system with a write system, so that every read reaches a member that has the last write.
 *
 * @param systems - the read system, the write system or both. If one is missing, it is computed as the largest system
 * that intersects the other
 * @throws DisjointQuorumsError if a read quorum and a write quorum share no member; the error names both
 */
export function readWrite(
  systems:
    | { readonly read: QuorumSystem; readonly write?: QuorumSystem }
    | { readonly write: QuorumSystem; readonly read?: undefined },
): ReadWriteSystem {
  const [read, write] = intersectingPair(systems.read, systems.write, ['read', 'write']);
  return { read, write };
}

/**
 * Returns two systems whose quorums intersect. If both are given, this is checked. If one is missing, it is computed as
 * the dual of the other, which intersects by construction.
 */
function intersectingPair(
  first: QuorumSystem | undefined,
  second: QuorumSystem | undefined,
  names: readonly [string, string],
): [QuorumSystem, QuorumSystem] {
  if (first === undefined) {
    if (second === undefined)
      throw new InvalidOptionError(names[1], second, `a quorum system, unless ${names[0]} is set`);
    return [dual(second), second];
  }
  if (second === undefined) return [first, dual(first)];
  requireIntersection(first, second, names);
  return [first, second];
}

/**
 * Reads from any `read` members and writes to any `write` members (Gifford 1979). `read + write` must exceed the number
 * of members. A small `read` makes reads cheap, and a small `write` makes writes cheap.
 *
 * @throws InvalidOptionError; DisjointQuorumsError when read + write is too small
 */
export function readWriteCounts(
  members: FixedMembers,
  counts: { readonly read: number; readonly write: number },
): ReadWriteSystem {
  const list = checkMembers('members', members);
  const range = { min: 1, max: list.length };
  const read = makeSystem(checkNumber('read', counts.read, range), list);
  const write = makeSystem(checkNumber('write', counts.write, range), list);
  const { length } = list;
  const remedy = `read + write must be more than ${length}: use read: ${length + 1 - counts.write} or write: ${length + 1 - counts.read}`;
  requireIntersection(read, write, ['read', 'write'], remedy);
  return { read, write };
}

/**
 * Reads from one full row of a grid, and writes to one member of each row (Cheung, Ammar and Ahamad 1992). In a square
 * of n members, a read or a write asks sqrt(n) members.
 *
 * @param rows - the rows of members, all of equal length
 * @throws InvalidOptionError
 */
export function readWriteGrid(rows: readonly (readonly NodeId[])[]): ReadWriteSystem {
  const read = or(...checkGrid(rows).map((row) => and(...row)));
  return { read, write: dual(read) };
}

/** The quorums of the two phases of Paxos. */
export interface FlexibleSystem {
  /** The quorums that must promise in phase 1, to elect a leader or prepare a ballot. */
  readonly phase1: QuorumSystem;
  /** The quorums that must accept in phase 2, to choose a value. */
  readonly phase2: QuorumSystem;
}

/**
 * The quorums of Flexible Paxos (Howard, Malkhi and Spiegelman 2016): only quorums of different phases must intersect.
 * A small phase 2 makes decisions cheap and elections expensive.
 *
 * @param systems - the quorum systems of one phase or both. A missing system is computed from the other
 * @throws DisjointQuorumsError if a quorum of phase 1 and a quorum of phase 2 share no member; the error names both
 */
export function flexible(
  systems:
    | { readonly phase1: QuorumSystem; readonly phase2?: QuorumSystem }
    | { readonly phase2: QuorumSystem; readonly phase1?: undefined },
): FlexibleSystem {
  const [phase1, phase2] = intersectingPair(systems.phase1, systems.phase2, ['phase 1', 'phase 2']);
  return { phase1, phase2 };
}

/** How many members the quorums of Fast Paxos have. */
export interface FastPaxosSizes {
  readonly classic: number;
  readonly fast: number;
}

/**
 * The smallest quorum sizes for Fast Paxos (Lamport 2006). Any two classic quorums share a member, and so do any
 * classic quorum and any two fast quorums together.
 *
 * @param size - how many members there are
 * @param classic - the size of a classic quorum. Default: a majority
 * @throws InvalidOptionError
 */
export function fastPaxosSizes(size: number, classic?: number): FastPaxosSizes {
  checkNumber('size', size, { min: 1 });
  const chosen = checkNumber('classic', classic ?? majoritySize(size), { min: majoritySize(size), max: size });
  return { classic: chosen, fast: Math.floor((2 * size - chosen) / 2) + 1 };
}

/** The Fast Paxos quorums for these members, with the sizes from {@link fastPaxosSizes}. @throws InvalidOptionError */
export function fastPaxos(
  members: FixedMembers,
  classic?: number,
): { readonly classic: QuorumSystem; readonly fast: QuorumSystem } {
  const list = checkMembers('members', members);
  const sizes = fastPaxosSizes(list.length, classic);
  return { classic: makeSystem(sizes.classic, list), fast: makeSystem(sizes.fast, list) };
}
