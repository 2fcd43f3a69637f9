/**
 * Evaluates a quorum system's `program`: its nested systems, flattened into numbers in postfix order. Each system is a
 * four-number header, followed by its parts and their optional weights.
 */
import { InvalidOptionError } from '../core/errors.ts';
import { MAX_QUORUM_PARTS, type QuorumSystem } from './system.ts';

// A scratch stack, reused by all evaluations to avoid allocation. A Float64Array would be slower overall: V8 boxes the
// integers read from it as doubles, and the boxed values would spread into log entries and messages.
const values = /* @__PURE__ */ Array.from({ length: MAX_QUORUM_PARTS }, () => 0);
const weights = /* @__PURE__ */ values.slice();

/**
 * Whether the members whose value is at least `min` form a quorum. Equivalent to
 * `reached(system, memberValues) >= min`, but O(parts). Allocates nothing.
 */
export function hasReached({ program }: QuorumSystem, memberValues: ArrayLike<number>, min: number): boolean {
  let top = 0;
  for (let at = 0; at < program.length;) {
    const threshold = program[at++]!;
    const parts = program[at++]!;
    const nestedCount = program[at++]!;
    const weightCount = program[at++]!;
    top -= nestedCount;
    let weight = 0;
    for (let i = 0; i < parts; i++) {
      const value = i < nestedCount ? values[top + i]! : memberValues[program[at + i]!]!;
      if (value >= min) weight += weightCount ? program[at + parts + i]! : 1;
    }
    values[top++] = weight >= threshold ? Infinity : -Infinity;
    at += parts + weightCount;
  }
  return values[0]! > -Infinity;
}

/**
 * The highest value that a quorum has reached: the largest `v` such that the members with at least `v` form a quorum.
 * With log indexes, this is the committed index. With negated response times, it is the negated time at which a quorum
 * has answered.
 *
 * Exact for every system. `Infinity` if every set is a quorum. Allocates nothing. O(n²) in the parts of a threshold.
 *
 * @param memberValues - one value for each of `system.members`, in that order. `undefined`, `null` and NaN count as `-Infinity`
 * @throws InvalidOptionError for a value that is not a number
 */
export function reached(system: QuorumSystem, memberValues: ArrayLike<number>): number {
  return highestReached(system, memberValues, -Infinity);
}

/** Implements {@link reached}. A member that has no value gets the value `missing`. */
export function highestReached(
  { program, members }: QuorumSystem,
  memberValues: ArrayLike<number>,
  missing: number,
): number {
  let top = 0;
  for (let at = 0; at < program.length;) {
    const threshold = program[at++]!;
    const parts = program[at++]!;
    const nestedCount = program[at++]!;
    const weightCount = program[at++]!;
    top -= nestedCount; // pop the results of the nested systems
    for (let i = 0; i < parts; i++) {
      let value = i < nestedCount ? values[top + i]! : memberValues[program[at + i]!]!;
      if (typeof value !== 'number' || Number.isNaN(value))
        value = valueIfMissing(members[program[at + i]!]!, value, missing);
      // Insertion sort: keep the values of this system's parts in descending order.
      let slot = top + i;
      for (; slot > top && values[slot - 1]! < value; slot--) {
        values[slot] = values[slot - 1]!;
        if (weightCount) weights[slot] = weights[slot - 1]!;
      }
      values[slot] = value;
      if (weightCount) weights[slot] = program[at + parts + i]!;
    }
    // Take parts from the highest value down until their weights reach the threshold. The last value taken is the
    // result.
    let end = top;
    for (let weight = 0; weight < threshold; end++) weight += weightCount ? weights[end]! : 1;
    values[top] = end === top ? Infinity : values[end - 1]!;
    top++;
    at += parts + weightCount;
  }
  return values[0]!;
}

/** Returns `missing` for a member without a value. Other types are refused, since '10' < '9' as strings. */
function valueIfMissing(member: string, value: unknown, missing: number): number {
  if (value === undefined || value === null || Number.isNaN(value)) return missing;
  throw new InvalidOptionError(`the value of ${member}`, value, 'a number');
}
