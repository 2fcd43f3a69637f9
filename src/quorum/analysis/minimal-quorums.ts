/**
 * Enumerates the minimal quorums of a quorum system. A system is a weighted threshold over parts, each a member or a
 * nested system. To test a set, its members get the value 1, and `hasReached` checks that those members form a quorum.
 * That costs about `program.length` steps, the size of the compiled system.
 */
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber } from '../../core/options.ts';
import { minimize } from '../intersection.ts';
import { hasReached } from '../reached.ts';
import { isSystem, type Part, type QuorumSystem } from '../system.ts';
import { failuresToLoseQuorum, hasDisjointParts } from './failures.ts';
import { compareSets, DEFAULT_LIMIT, membersAt, tooManyQuorums, StepBudget, type Positions } from './sets.ts';

/** Options of {@link minimalQuorums}. */
export interface MinimalQuorumsOptions {
  /**
   * How many members of a listed quorum can fail while the rest still form a quorum.
   *
   * @defaultValue 0
   */
  readonly resilience?: number;
  /**
   * The maximum number of quorums. If there are more, the call throws.
   *
   * @defaultValue 100,000. Listing that many takes seconds
   */
  readonly limit?: number;
}

/**
 * Lists the minimal quorums (those that need all their members), in the order of `system.members`. Their number grows
 * exponentially: a majority of 19 has 92,378.
 *
 * @throws InvalidOptionError; QuorateError with code `quorums-too-many` if there are more quorums than `limit`
 */
export function minimalQuorums(system: QuorumSystem, options: MinimalQuorumsOptions = {}): NodeId[][] {
  const { members } = system;
  const range = { min: 0, max: Math.max(1, members.length) };
  const failures = checkNumber('resilience', options.resilience ?? 0, range);
  const limit = checkNumber('limit', options.limit ?? DEFAULT_LIMIT, { min: 1 });
  const sets = failures === 0 ? minimalSets(system, limit) : resilientSets(system, failures, limit);
  return sets.map((set) => membersAt(members, set));
}

/** The minimal quorums as positions in `members`. */
export function minimalSets(system: QuorumSystem, limit: number): Positions[] {
  const positions = new Map(system.members.map((member, i) => [member, i]));
  const budget = new StepBudget(limit);
  const candidates = findCandidates(system, positions, limit, budget);
  const unique = new Map(candidates.map((set) => [set.join(), set]));
  const values = new Float64Array(system.members.length);
  const isMinimal = (set: Positions): boolean => {
    budget.spend(2 * set.length * system.program.length);
    values.fill(0);
    for (const i of set) values[i] = 1;
    return set.every((i) => {
      values[i] = 0;
      const isNeeded = !hasReached(system, values, 1);
      values[i] = 1;
      return isNeeded;
    });
  };
  return [...unique.values()].filter(isMinimal).sort(compareSets);
}

/** The cost, in steps, of adding one member to a sorted set and to its key. */
const STEPS_PER_MEMBER = 50;

/** A set of members that satisfies some of the parts, and the total weight of those parts. */
interface Combination {
  readonly set: Positions;
  readonly weight: number;
}

/**
 * Returns candidates that include every minimal quorum. For each minimal set of parts, it combines one quorum of each
 * part in every possible way. A candidate can be non-minimal only if a member is named twice or a part is empty. Parts
 * are added one at a time, and duplicates are dropped after each.
 */
function findCandidates(
  part: Part,
  positions: ReadonlyMap<NodeId, number>,
  limit: number,
  budget: StepBudget,
): Positions[] {
  if (!isSystem(part)) return [[positions.get(part)!]];
  const { threshold, parts, weights } = part;
  // Add the heaviest parts first. The part that reaches the threshold is then the lightest, so no part is redundant.
  const order = weights.map((_, i) => i).sort((a, b) => weights[b]! - weights[a]!);
  const choices = order.map((i) => findCandidates(parts[i]!, positions, limit, budget));
  const remainingWeight = new Array<number>(order.length + 1).fill(0);
  for (let at = order.length - 1; at >= 0; at--) remainingWeight[at] = remainingWeight[at + 1]! + weights[order[at]!]!;
  const found = new Map<string, Positions>();
  let partial = new Map<string, Combination>([['', { set: [], weight: 0 }]]);
  for (const [at, i] of order.entries()) {
    const next = new Map<string, Combination>();
    const add = (set: Positions, weight: number): void => {
      if (weight + remainingWeight[at + 1]! < threshold) return;
      budget.spend(STEPS_PER_MEMBER * set.length);
      const key = set.join();
      if (weight >= threshold) found.set(key, set);
      else if (weight >= (next.get(key)?.weight ?? 0)) next.set(key, { set, weight });
      if (next.size > limit || found.size > limit) throw tooManyQuorums(limit);
    };
    for (const { set, weight } of partial.values()) {
      for (const choice of choices[at]!) add(union(set, choice), weight + weights[i]!);
      add(set, weight);
    }
    partial = next;
  }
  return threshold === 0 ? [[]] : [...found.values()];
}

function union(a: Positions, b: Positions): Positions {
  return [...new Set([...a, ...b])].sort((a, b) => a - b);
}

/**
 * The minimal sets that remain quorums after any `failures` of their members fail, as positions in `members`.
 *
 * @throws QuorateError with code `quorums-too-many`
 */
export function resilientSets(system: QuorumSystem, failures: number, limit: number): Positions[] {
  const survives = createResilienceTest(system, failures, new StepBudget(limit));
  return minimalSetsWhere(system, survives, limit);
}

/**
 * The candidate resilient sets when latency matters: for each latency bound, the minimal sets that respond within it.
 * Such a set may need an extra, fast member that resilience alone would not require.
 */
export function fastResilientSets(
  system: QuorumSystem,
  { failures, latenciesMs, limit }: { failures: number; latenciesMs: readonly number[]; limit: number },
): Positions[] {
  const survives = createResilienceTest(system, failures, new StepBudget(limit));
  const found = new Map<string, Positions>();
  for (const withinMs of new Set(latenciesMs)) {
    const answersInTime = (values: Float64Array): boolean => {
      const fast = values.map((value, i) => (latenciesMs[i]! <= withinMs ? value : 0));
      return hasReached(system, fast, 1) && survives(values);
    };
    for (const set of minimalSetsWhere(system, answersInTime, limit)) found.set(set.join(), set);
    if (found.size > limit) throw tooManyQuorums(limit);
  }
  return [...found.values()].sort(compareSets);
}

/**
 * Creates a predicate: whether the live members (value 1) remain a quorum after any `failures` of them fail. The
 * predicate leaves `values` unchanged.
 */
function createResilienceTest(
  system: QuorumSystem,
  failures: number,
  budget: StepBudget,
): (values: Float64Array) => boolean {
  const { members, program } = system;
  const isQuorum = (values: Float64Array): boolean => {
    budget.spend(2 * program.length);
    return hasReached(system, values, 1);
  };
  const survives = (values: Float64Array, failuresLeft: number): boolean => {
    if (!isQuorum(values)) return false;
    if (failuresLeft === 0) return true;
    // Failures that leave no quorum must include a member of every quorum. So it is enough to take one minimal quorum,
    // and try failing each of its members.
    budget.spend(2 * members.length * program.length);
    const present = members.filter((_, i) => values[i] === 1);
    return minimize(system, present).every((member) => {
      const i = members.indexOf(member);
      values[i] = 0;
      const stillSurvives = survives(values, failuresLeft - 1);
      values[i] = 1;
      return stillSurvives;
    });
  };
  if (failures === 0 || !hasDisjointParts(system)) return (values) => survives(values, failures);
  return (values) => {
    budget.spend(5 * program.length * (failures + 1));
    return failuresToLoseQuorum(system, values, failures) > failures;
  };
}

/** The minimal sets of members that satisfy a monotone predicate. */
function minimalSetsWhere(
  system: QuorumSystem,
  predicate: (values: Float64Array) => boolean,
  limit: number,
): Positions[] {
  const { length } = system.members;
  const found: Positions[] = [];
  const values = new Float64Array(length).fill(1);
  // Invariant: `values` marks the chosen members before `from`, and every member from `from` on.
  const visit = (from: number, chosen: Positions): void => {
    if (!predicate(values)) return;
    if (!holdsForSet(chosen)) {
      visit(from + 1, [...chosen, from]);
      values[from] = 0;
      visit(from + 1, chosen);
      values[from] = 1;
    } else if (
      chosen.every((omitted) => !holdsForSet(chosen.filter((i) => i !== omitted))) &&
      found.push(chosen) > limit
    ) {
      throw tooManyQuorums(limit);
    }
  };
  const holdsForSet = (set: Positions): boolean => {
    const only = new Float64Array(length);
    for (const i of set) only[i] = 1;
    return predicate(only);
  };
  visit(0, []);
  return found;
}
