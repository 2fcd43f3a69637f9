/**
 * How well a quorum system tolerates failures. Both functions use `measureSets`, which aggregates a number over all
 * combinations of members being up or down. The `none` field of its result covers the combinations that leave no
 * quorum.
 */
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber } from '../../core/options.ts';
import { isPair, type ReadWriteSystem } from '../pairs.ts';
import { isSystem, type QuorumSystem } from '../system.ts';
import { joint } from '../systems.ts';
import { measureSets } from './assignments.ts';
import { failuresToLoseQuorum, hasDisjointParts } from './failures.ts';

/**
 * How many members can fail, in the worst case, while a quorum remains. For a read/write pair, it is the lower of the
 * results for reads and for writes. `Infinity` if every set is a quorum; -1 if even all members together are not a
 * quorum.
 *
 * For a probability instead of the worst case, use `failureProbability`.
 *
 * @throws QuorateError with code `quorums-too-complex` if the calculation would take too long
 */
export function resilience(system: QuorumSystem | ReadWriteSystem): number {
  if (isPair(system)) return Math.min(resilience(system.read), resilience(system.write));
  const { threshold, parts, weights } = system;
  if (weights.reduce((sum, weight) => sum + weight, 0) < threshold) return -1;
  // If every part (a member or a nested system) is required, the least resilient part determines the result, even if
  // parts share members.
  if (threshold === parts.length && weights.every((weight) => weight === 1))
    return Math.min(...parts.map((part) => (isSystem(part) ? resilience(part) : 0)));
  if (hasDisjointParts(system)) {
    const { length } = system.members;
    const failures = failuresToLoseQuorum(system, new Array<number>(length).fill(1), length);
    return failures > length ? Infinity : failures - 1;
  }
  const { none } = measureSets(system, {
    of: (_member, up) => (up ? 0 : 1),
    and: (a, b) => a + b,
    or: Math.min,
    empty: 0,
    none: Infinity,
  });
  return none - 1;
}

/**
 * The exact probability that no quorum is left, if members fail independently. For a read/write pair, it is the
 * probability that reads or writes have no quorum. If members fail together, such as those of one site, model the site
 * as one member.
 *
 * Takes a second for hundreds of members that each appear once, or for a grid with ten in each row.
 *
 * @param probability - the probability that a member is down, from 0 to 1: one number for all members, or one for each
 * @throws InvalidOptionError; QuorateError with code `quorums-too-complex` if the calculation would take much longer
 * than a second
 */
export function failureProbability(
  system: QuorumSystem | ReadWriteSystem,
  probability: number | Readonly<Record<NodeId, number>>,
): number {
  if (isPair(system)) return failureProbability(joint(system.read, system.write), probability);
  const range = { min: 0, max: 1, integer: false };
  const probabilities = new Map<NodeId, number>();
  for (const member of system.members) {
    const value = typeof probability === 'number' ? probability : probability[member];
    probabilities.set(member, checkNumber(`probability of ${member}`, value, range));
  }
  const { none } = measureSets(system, {
    of: (member, up) => (up ? 1 - probabilities.get(member)! : probabilities.get(member)!),
    and: (a, b) => a * b,
    or: (a, b) => a + b,
    empty: 1,
    none: 0,
  });
  return none;
}
