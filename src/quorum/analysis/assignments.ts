/**
 * Aggregates a quantity, such as a probability, over all assignments of "up" or "down" to the members of a quorum
 * system, without enumerating all 2^n of them. Failure probability and resilience are computed this way. A part of a
 * system is a member or a nested system.
 */
import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { PartialEvaluator, type PartialState } from '../partial-evaluator.ts';
import { isSystem, type Part, type QuorumSystem } from '../system.ts';
import { hasDisjointParts } from './failures.ts';

/** The maximum number of distinct states in one step of the dynamic program. */
const MAX_STATES = 50_000;
/**
 * The work limit of `measureAssignments`, which it reaches after a few seconds. Copying one number of a state is one
 * unit of work.
 */
const MAX_WORK = 300_000_000;
/** The units of work that each step costs in addition to copying its state. */
const STEP_COST = 50;
/** The maximum number of weight sums that `measureParts` visits in total. */
const MAX_SUMS = 50_000_000;
/** The maximum number of weight sums that `measureParts` holds in memory at once. */
const MAX_SUMS_AT_ONCE = 1_000_000;

/**
 * Defines a quantity to aggregate over all combinations of members being up or down, as a semiring. For a probability,
 * `and` is multiplication and `or` is addition. For the fewest failures, they are addition and minimum.
 *
 * `or` of a member's up value and its down value must equal `empty`, so that the remaining members can be skipped
 * once the outcome is decided.
 */
export interface SetMeasure {
  /** Returns the number for one member that is up or down. */
  of(member: NodeId, up: boolean): number;
  /** Combines the numbers of two groups that share no member ("and"). */
  and(one: number, other: number): number;
  /** Combines the numbers of two alternatives ("or"). */
  or(one: number, other: number): number;
  /** The number for the set without members: the identity of `and`. */
  readonly empty: number;
  /** The number for no set at all: the identity of `or`. */
  readonly none: number;
}

/**
 * The aggregated value, such as a probability, of all cases in which the live members form a quorum (`quorum`), and of
 * all cases in which they do not (`none`).
 */
export interface MeasureTotals {
  readonly quorum: number;
  readonly none: number;
}

/**
 * Computes a measure over all sets of members. If each member appears only once, the parts are measured independently,
 * in O(parts * distinct weight sums). Otherwise it uses dynamic programming over the members, and merges up/down
 * assignments that leave the same remaining problem. A grid or wall of 100 members then takes a few hundred thousand
 * steps instead of 2^n.
 *
 * @throws QuorateError with code `quorums-too-complex` when that takes too many steps
 */
export function measureSets(system: QuorumSystem, measure: SetMeasure): MeasureTotals {
  return hasDisjointParts(system)
    ? measureParts(system, measure, { left: MAX_SUMS })
    : measureAssignments(system, measure);
}

/** How many steps may still be taken. */
interface Budget {
  left: number;
}

/**
 * The fast case, in which no member appears twice. Measures each part alone, then combines the parts by the sum of
 * their weights.
 */
function measureParts(part: Part, measure: SetMeasure, budget: Budget): MeasureTotals {
  if (!isSystem(part)) return { quorum: measure.of(part, true), none: measure.of(part, false) };
  const { threshold, parts, weights } = part;
  let remainingWeight = weights.reduce((sum, weight) => sum + weight, 0);
  let [quorum, none] = [measure.none, measure.none];
  // The cases whose outcome is still open. Each has the total weight of the parts satisfied so far (in ascending
  // order), and its aggregated value.
  let states: Sums = { sums: [], values: [] };
  const add = (into: Sums, sum: number, value: number): void => {
    if (sum >= threshold) quorum = measure.or(quorum, value);
    else if (sum + remainingWeight < threshold) none = measure.or(none, value);
    else if (into.sums.at(-1) === sum) into.values.push(measure.or(into.values.pop()!, value));
    else {
      into.sums.push(sum);
      into.values.push(value);
    }
  };
  add(states, 0, measure.empty);
  for (const [i, inner] of parts.entries()) {
    if (states.sums.length === 0) break;
    const innerTotals = measureParts(inner, measure, budget);
    remainingWeight -= weights[i]!;
    const next: Sums = { sums: [], values: [] };
    forEachSum(states, weights[i]!, (sum, value, isSatisfied) =>
      add(next, sum, measure.and(value, isSatisfied ? innerTotals.quorum : innerTotals.none)),
    );
    states = next;
    budget.left -= states.sums.length;
    if (budget.left < 0 || states.sums.length > MAX_SUMS_AT_ONCE) throw tooComplex();
  }
  return { quorum, none };
}

/** The undecided cases of `measureParts`, in parallel arrays: each weight sum, ascending, and its aggregated value. */
interface Sums {
  readonly sums: number[];
  readonly values: number[];
}

/** Visits each sum both without and with `weight` added, in ascending order. */
function forEachSum(
  { sums, values }: Sums,
  weight: number,
  visit: (sum: number, value: number, isSatisfied: boolean) => void,
): void {
  for (let i = 0, j = 0; j < sums.length;) {
    if (i < sums.length && sums[i]! <= sums[j]! + weight) {
      visit(sums[i]!, values[i]!, false);
      i++;
    } else {
      visit(sums[j]! + weight, values[j]!, true);
      j++;
    }
  }
}

/**
 * The general case. Assigns one member at a time, and merges the states that have the same `remainder` (the partially
 * evaluated system). The keys `+` and `-` mean that a quorum is certain or impossible.
 */
function measureAssignments(system: QuorumSystem, measure: SetMeasure): MeasureTotals {
  const evaluator = new PartialEvaluator(system);
  const decided = new Map([
    ['+', measure.none],
    ['-', measure.none],
  ]);
  let states = new Map<string, { readonly remainder: PartialState; readonly value: number }>();
  let work = 0;
  const add = (into: typeof states, remainder: PartialState, value: number): void => {
    const { key } = remainder;
    const previous = decided.get(key) ?? into.get(key)?.value ?? measure.none;
    const combined = measure.or(previous, value);
    if (decided.has(key)) decided.set(key, combined);
    else into.set(key, { remainder, value: combined });
    if (into.size > MAX_STATES || (work += STEP_COST + remainder.weights.length) > MAX_WORK) throw tooComplex();
  };
  add(states, evaluator.start, measure.empty);
  for (const member of system.members) {
    const next: typeof states = new Map();
    for (const { remainder, value } of states.values())
      for (const up of [true, false])
        add(next, evaluator.assign(remainder, member, up), measure.and(value, measure.of(member, up)));
    states = next;
  }
  return { quorum: decided.get('+')!, none: decided.get('-')! };
}

function tooComplex(): QuorateError {
  const remedy = 'use fewer members, or build the system so that each member appears only once';
  return new QuorateError('quorums-too-complex', `the quorum system is too complex to analyze; ${remedy}`);
}
