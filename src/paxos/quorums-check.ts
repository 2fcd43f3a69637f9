/** Detects Paxos members whose `quorums` options differ, by attaching checksums of the option to messages and records. */
import type { NodeId } from '../core/node-id.ts';
import { checksumOf } from '../host/driver/group.ts';
import { memberListCheck, OptionGuard, type OptionCheck } from '../host/driver/option-guard.ts';
import type { FlexibleSystem } from '../quorum/pairs.ts';
import type { Part } from '../quorum/system.ts';

/** The checksums of the voters and of their quorums. */
export type Checksums = readonly [voters: string, quorums: string];

/** Computes checksums that do not depend on the order of the voters or of the quorums' parts. */
export function computeChecksums(voters: readonly NodeId[], { phase1, phase2 }: FlexibleSystem): Checksums {
  return [checksumOf([...voters].sort().join()), checksumOf(canonicalString(phase1) + canonicalString(phase2))];
}

function canonicalString(system: Part): string {
  if (typeof system === 'string') return system;
  const parts = system.parts.map((part, at) => `${system.weights[at]} ${canonicalString(part)}`);
  return `${system.threshold}(${parts.sort().join()})`;
}

/**
 * Checks that the same voters have the same quorums, by checksums in the field `$quorums`.
 *
 * @param localChecksums - returns this node's checksums, or `undefined` while it knows no voters
 */
export function quorumsCheck(localChecksums: () => Checksums | undefined): OptionCheck {
  return {
    option: 'quorums',
    mark(value) {
      const $quorums = localChecksums();
      return $quorums === undefined ? value : { ...value, $quorums };
    },
    differs(value) {
      const { $quorums } = value as { readonly $quorums?: unknown };
      if (!Array.isArray($quorums)) return false;
      const local = localChecksums();
      return local !== undefined && $quorums[0] === local[0] && $quorums[1] !== local[1];
    },
  };
}

/** The guard of a node whose members and quorums never change. */
export function guardFixedQuorums(
  node: ConstructorParameters<typeof OptionGuard>[0],
  { members, quorums }: { readonly members: readonly NodeId[]; readonly quorums: FlexibleSystem },
): OptionGuard {
  const checksums = computeChecksums(members, quorums);
  return new OptionGuard(
    node,
    memberListCheck(members),
    quorumsCheck(() => checksums),
  );
}
