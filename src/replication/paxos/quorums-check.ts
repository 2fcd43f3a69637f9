/** Detects Paxos members whose `quorums` options differ, by attaching checksums of the option to some messages. */
import type { NodeId } from '../../base/core/node-id.ts';
import { warn } from '../../base/core/report.ts';
import type { FlexibleSystem } from '../../base/quorum/pairs.ts';
import type { Part } from '../../base/quorum/system.ts';
import { checksumOf } from '../../io/driver/group.ts';
import type { MemberListCheckOptions, OptionCheck } from '../../io/driver/member-list-check.ts';

/** The checksums of the voters and of their quorums. */
type Checksums = readonly [voters: string, quorums: string];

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
 * Warns once if a peer, or this node before a restart, used different quorums for the same voters. Nothing is refused,
 * since the quorums may still intersect. Compatibility: versions up to 0.2.0 ignore the field `$quorums`.
 *
 * @param localChecksums - returns this node's checksums, or `undefined` for a message that should not carry them
 */
export function quorumsCheck(
  node: MemberListCheckOptions,
  localChecksums: (value: unknown) => Checksums | undefined,
): OptionCheck {
  let hasWarned = false;
  return {
    mark(value) {
      const $quorums = localChecksums(value);
      return $quorums === undefined ? value : { ...value, $quorums };
    },
    compare(value, source) {
      const { $quorums } = value as { readonly $quorums?: unknown };
      if (hasWarned || !Array.isArray($quorums)) return;
      const [voters, quorums] = localChecksums(value) ?? [];
      if ($quorums[0] !== voters || $quorums[1] === quorums) return;
      hasWarned = true;
      const detail = `the option quorums of ${node.transport.id} differs from that of ${source}`;
      warn(node, 'invalid-option', `${detail}, so acknowledged writes can be lost; give all members the same quorums`);
    },
  };
}
