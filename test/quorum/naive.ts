import * as fc from 'fast-check';
import type { NodeId } from '../../src/entries/core.ts';
import { weighted, type Part, type QuorumSystem } from '../../src/entries/quorum.ts';

/** Whether a set is a quorum, by the definition. */
export function naiveIsQuorum(part: Part, set: ReadonlySet<NodeId>): boolean {
  if (typeof part === 'string') return set.has(part);
  const weight = part.parts.reduce((sum, inner, i) => sum + (naiveIsQuorum(inner, set) ? part.weights[i]! : 0), 0);
  return weight >= part.threshold;
}

/** Every set of the members. */
export function* subsets(members: readonly NodeId[]): Iterable<Set<NodeId>> {
  for (let mask = 0; mask < 2 ** members.length; mask++) {
    yield new Set(members.filter((_, i) => (mask >> i) & 1));
  }
}

/** All quorums that contain no smaller quorum. */
export function minimalQuorums(system: QuorumSystem): Set<NodeId>[] {
  const quorums = [...subsets(system.members)].filter((set) => naiveIsQuorum(system, set));
  return quorums.filter((set) => [...set].every((member) => !naiveIsQuorum(system, without(set, member))));
}

function without(set: ReadonlySet<NodeId>, member: NodeId): Set<NodeId> {
  const rest = new Set(set);
  rest.delete(member);
  return rest;
}

/** Systems of up to `size` members, nested up to three times, in which members may be named more than once. */
export function anySystem(size: number): fc.Arbitrary<QuorumSystem> {
  const member = fc.integer({ min: 0, max: size - 1 }).map((i) => String.fromCharCode(97 + i));
  const { system } = fc.letrec<{ part: Part; system: QuorumSystem }>((tie) => ({
    part: fc.oneof({ maxDepth: 3, withCrossShrink: true }, member, tie('system')),
    system: fc
      .tuple(
        fc.array(fc.tuple(tie('part'), fc.constantFrom(1, 1, 1, 2, 3, 0)), { minLength: 1, maxLength: 4 }),
        fc.nat(),
      )
      .map(([pairs, seed]) => {
        const weighed = pairs.map(([part, weight], i) => [part, i === 0 ? Math.max(1, weight) : weight] as const);
        const total = weighed.reduce((sum, [, weight]) => sum + weight, 0);
        return weighted(weighed, 1 + (seed % total));
      }),
  }));
  return system;
}
