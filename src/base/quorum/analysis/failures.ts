import { isSystem, type QuorumSystem } from '../system.js';

/** Whether each member is named once, so that no two parts have one in common. */
export function namesOnce(system: QuorumSystem): boolean {
  const count = ({ parts }: QuorumSystem): number =>
    parts.reduce((sum, part) => sum + (isSystem(part) ? count(part) : 1), 0);
  return count(system) === system.members.length;
}

/**
 * The least failures among the members of value 1 after which they contain no quorum; `most + 1` when it takes more than
 * `most`. For systems that name each member once. O(parts * most).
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
    // By how many failures: the most weight that they can take away.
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
