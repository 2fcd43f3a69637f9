import type { NodeId } from '../../../src/entries/core.ts';
import type { QuorumSystem } from '../../../src/entries/quorum.ts';
import { naiveIsQuorum, subsets } from '../naive.ts';

/** Checks by brute force that a set remains a quorum after any `failures` of its members fail. */
function isResilient(system: QuorumSystem, set: ReadonlySet<NodeId>, failures: number): boolean {
  for (const failed of subsets([...set])) {
    if (failed.size > failures) continue;
    if (!naiveIsQuorum(system, new Set([...set].filter((id) => !failed.has(id))))) return false;
  }
  return true;
}

/** All sets, minimal or not, that remain quorums after any `failures` of their members fail. */
export function resilientQuorums(system: QuorumSystem, failures: number): Set<NodeId>[] {
  return [...subsets(system.members)].filter((set) => isResilient(system, set, failures));
}

/** Keeps only the sets that contain no other set in the list. */
export function minimal(sets: readonly ReadonlySet<NodeId>[]): ReadonlySet<NodeId>[] {
  return sets.filter((set) => !sets.some((other) => other !== set && [...other].every((id) => set.has(id))));
}

/** The time until the fastest members of a set form a quorum, found by adding members in latency order. */
export function latencyMs(
  system: QuorumSystem,
  set: Iterable<NodeId>,
  latencies: Readonly<Record<NodeId, number>>,
): number {
  if (naiveIsQuorum(system, new Set())) return 0;
  const answered = new Set<NodeId>();
  for (const id of [...set].sort((a, b) => latencies[a]! - latencies[b]!)) {
    answered.add(id);
    if (naiveIsQuorum(system, answered)) return latencies[id]!;
  }
  return Infinity;
}
