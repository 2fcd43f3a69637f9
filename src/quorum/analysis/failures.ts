/**
 * Computes how many failures a quorum system tolerates. A system is a tree: it has a threshold and weighted parts, each
 * a member or a nested system. Its `program` is that tree flattened into numbers, children before their parent. Each
 * system there has a four-number header, followed by its parts and their optional weights.
 */
import { isSystem, type QuorumSystem } from '../system.ts';

/** Whether each member appears only once in the system, so that all parts are disjoint. */
export function hasDisjointParts(system: QuorumSystem): boolean {
  const count = ({ parts }: QuorumSystem): number =>
    parts.reduce((sum, part) => sum + (isSystem(part) ? count(part) : 1), 0);
  return count(system) === system.members.length;
}

/**
 * Returns the fewest additional failures after which no quorum is left; `maxFailures + 1` if more than `maxFailures`
 * are needed. `values` has 1 for each live member, and 0 for the others. Requires that each member appears only once in
 * the system. O(parts * maxFailures).
 */
export function failuresToLoseQuorum(
  { program }: QuorumSystem,
  values: ArrayLike<number>,
  maxFailures: number,
): number {
  // A stack that holds, for each nested system evaluated so far, the fewest failures that leave it without a quorum.
  const failureCounts: number[] = [];
  for (let at = 0; at < program.length;) {
    const threshold = program[at++]!;
    const parts = program[at++]!;
    const nestedCount = program[at++]!;
    const weightCount = program[at++]!;
    const first = failureCounts.length - nestedCount;
    let total = 0;
    // A knapsack table: the most weight that each number of failures can remove.
    const maxLostWeight = new Array<number>(maxFailures + 1).fill(0);
    for (let i = 0; i < parts; i++) {
      const failures = i < nestedCount ? failureCounts[first + i]! : values[program[at + i]!]!;
      const weight = weightCount ? program[at + parts + i]! : 1;
      total += weight;
      for (let budget = maxFailures; budget >= failures; budget--)
        maxLostWeight[budget] = Math.max(maxLostWeight[budget]!, maxLostWeight[budget - failures]! + weight);
    }
    at += parts + weightCount;
    failureCounts.length = first;
    let failures = 0;
    while (failures <= maxFailures && total - maxLostWeight[failures]! >= threshold) failures++;
    failureCounts.push(failures);
  }
  return failureCounts[0]!;
}
