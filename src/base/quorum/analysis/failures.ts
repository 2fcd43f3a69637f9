import { isSystem, type QuorumSystem } from '../system.js';

/** Whether each member appears only once in the system, so that all parts are disjoint. */
export function namesOnce(system: QuorumSystem): boolean {
  const count = ({ parts }: QuorumSystem): number =>
    parts.reduce((sum, part) => sum + (isSystem(part) ? count(part) : 1), 0);
  return count(system) === system.members.length;
}

/**
 * The fewest failures that leave the live members (value 1) without a quorum; `maxFailures + 1` if more are needed.
 * Requires that each member appears only once. O(parts * maxFailures).
 */
export function fatalFailures({ program }: QuorumSystem, values: ArrayLike<number>, most: number): number {
  // The failures needed to stop each system, in the postfix order of `program`.
  const needed: number[] = [];
  for (let at = 0; at < program.length;) {
    const threshold = program[at++]!;
    const parts = program[at++]!;
    const inner = program[at++]!;
    const weighed = program[at++]!;
    const first = needed.length - inner;
    let total = 0;
    // A knapsack table: the most weight that each number of failures can remove.
    const lost = new Array<number>(most + 1).fill(0);
    for (let i = 0; i < parts; i++) {
      const failures = i < inner ? needed[first + i]! : values[program[at + i]!]!;
      const weight = weighed ? program[at + parts + i]! : 1;
      total += weight;
      for (let all = most; all >= failures; all--) lost[all] = Math.max(lost[all]!, lost[all - failures]! + weight);
    }
    at += parts + weighed;
    needed.length = first;
    let failures = 0;
    while (failures <= most && total - lost[failures]! >= threshold) failures++;
    needed.push(failures);
  }
  return needed[0]!;
}
