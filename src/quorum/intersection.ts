/** Checks that the quorums of two systems always intersect, by searching for a counterexample. */
import { QuorateError } from '../core/errors.ts';
import type { NodeId } from '../core/node-id.ts';
import { PartialEvaluator, type PartialState } from './partial-evaluator.ts';
import { hasReached } from './reached.ts';
import type { QuorumSystem } from './system.ts';

/** How many failed partial assignments {@link disjointQuorums} memoizes before it gives up. */
const MAX_MEMOIZED = 50_000;

/** Two quorums that must share a member do not. Code `quorums-disjoint`. */
export class DisjointQuorumsError extends QuorateError {
  static override get name(): string {
    return 'DisjointQuorumsError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** A quorum of the first system. */
  readonly first: readonly NodeId[];
  /** A quorum of the second system that shares no member with `first`. */
  readonly second: readonly NodeId[];

  /** @param remedy - advice on how to fix the problem, for the error message */
  constructor(
    names: readonly [string, string],
    quorums: readonly [readonly NodeId[], readonly NodeId[]],
    remedy = 'make one of them larger',
  ) {
    const [first, second] = quorums;
    const sets = `${names[0]} {${first.join(', ')}} and ${names[1]} {${second.join(', ')}}`;
    super('quorums-disjoint', `${sets} are quorums without a common member; ${remedy}`);
    this.first = first;
    this.second = second;
  }
}

/**
 * Finds two minimal quorums, one from each system, that share no member. Returns null if all quorums intersect. Exact
 * for every system. Takes milliseconds for thresholds, grids and trees of dozens of members; the problem is hard in
 * general.
 *
 * @throws QuorateError with code `quorums-too-complex` if the search would take too long
 */
export function disjointQuorums(first: QuorumSystem, second: QuorumSystem): [NodeId[], NodeId[]] | null {
  const members = [...new Set([...first.members, ...second.members])];
  const [firstEvaluator, secondEvaluator] = [new PartialEvaluator(first), new PartialEvaluator(second)];
  /** True for members assigned to the first quorum, false for the second. */
  const sides = new Map<NodeId, boolean>();
  const failed = new Set<string>();
  /**
   * A backtracking search that assigns each member to one side, until both sides have a quorum. A side's `key` is `+`
   * once it has a quorum, and `-` once that is impossible.
   */
  const assign = (from: number, firstState: PartialState, secondState: PartialState): boolean => {
    if (firstState.key === '-' || secondState.key === '-') return false;
    if (firstState.key === '+' && secondState.key === '+') return true;
    const key = `${from} ${firstState.key} ${secondState.key}`;
    if (failed.has(key)) return false;
    const member = members[from]!;
    for (const isFirst of [true, false]) {
      sides.set(member, isFirst);
      if (
        assign(
          from + 1,
          firstEvaluator.assign(firstState, member, isFirst),
          secondEvaluator.assign(secondState, member, !isFirst),
        )
      )
        return true;
    }
    sides.delete(member);
    failed.add(key);
    if (failed.size <= MAX_MEMOIZED) return false;
    const problem = 'it takes too long to check that all quorums have a common member';
    const remedy = 'use fewer members, or build each system so that each member appears only once';
    throw new QuorateError('quorums-too-complex', `${problem}; ${remedy}`);
  };
  if (!assign(0, firstEvaluator.start, secondEvaluator.start)) return null;
  const side = (isFirst: boolean): NodeId[] => members.filter((member) => sides.get(member) === isFirst);
  return [minimize(first, side(true)), minimize(second, side(false))];
}

/**
 * Checks that every quorum of one system intersects every quorum of the other.
 *
 * @param names - the names of the systems, for the error message
 * @throws DisjointQuorumsError
 */
export function requireIntersection(
  first: QuorumSystem,
  second: QuorumSystem,
  names: readonly [string, string],
  remedy?: string,
): void {
  const quorums = disjointQuorums(first, second);
  if (quorums !== null) throw new DisjointQuorumsError(names, quorums, remedy);
}

/** Shrinks a quorum to a minimal one, by dropping members while the rest is still a quorum. */
export function minimize(system: QuorumSystem, quorum: readonly NodeId[]): NodeId[] {
  const present = new Set(quorum);
  const values = system.members.map((member): number => (present.has(member) ? 1 : 0));
  for (let i = 0; i < values.length; i++) {
    if (values[i] === 0) continue;
    values[i] = 0;
    if (!hasReached(system, values, 1)) values[i] = 1;
  }
  return system.members.filter((_, i) => values[i] === 1);
}
