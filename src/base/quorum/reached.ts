import { MAX_QUORUM_PARTS, type QuorumSystem } from './system.js';

// Not typed arrays: out of those, engines bring whole numbers back as fractions, and these go on into logs and messages.
const values = Array.from({ length: MAX_QUORUM_PARTS }, () => 0);
const weights = /* @__PURE__ */ values.slice();

/**
 * Whether the members whose value is at least `least` are a quorum, which is `reached(system, of) >= least`. O(parts), and
 * allocates nothing.
 */
export function hasReached({ program }: QuorumSystem, of: ArrayLike<number>, least: number): boolean {
  let top = 0;
  for (let at = 0; at < program.length;) {
    const threshold = program[at++]!;
    const parts = program[at++]!;
    const inner = program[at++]!;
    const weighed = program[at++]!;
    top -= inner;
    let weight = 0;
    for (let i = 0; i < parts; i++) {
      const value = i < inner ? values[top + i]! : of[program[at + i]!]!;
      if (value >= least) weight += weighed ? program[at + parts + i]! : 1;
    }
    values[top++] = weight >= threshold ? Infinity : -Infinity;
    at += parts + weighed;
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
 * @param of - one value for each of `system.members`, in that order
 */
export function reached({ program }: QuorumSystem, of: ArrayLike<number>): number {
  let top = 0;
  for (let at = 0; at < program.length;) {
    const threshold = program[at++]!;
    const parts = program[at++]!;
    const inner = program[at++]!;
    const weighed = program[at++]!;
    top -= inner; // the values of the inner systems are here
    for (let i = 0; i < parts; i++) {
      const value = i < inner ? values[top + i]! : of[program[at + i]!]!;
      let place = top + i;
      for (; place > top && values[place - 1]! < value; place--) {
        values[place] = values[place - 1]!;
        if (weighed) weights[place] = weights[place - 1]!;
      }
      values[place] = value;
      if (weighed) weights[place] = program[at + parts + i]!;
    }
    let end = top;
    for (let weight = 0; weight < threshold; end++) weight += weighed ? weights[end]! : 1;
    values[top] = end === top ? Infinity : values[end - 1]!;
    top++;
    at += parts + weighed;
  }
  return values[0]!;
}
