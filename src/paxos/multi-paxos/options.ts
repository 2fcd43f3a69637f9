import type { NodeId } from '../../core/node-id.ts';
import { resolveLogMachineOptions, type LogMachineOptions } from '../../host/log/log-machine-options.ts';
import { majority } from '../../quorum/majority.ts';
import type { FlexibleSystem } from '../../quorum/pairs.ts';

/** Options of a {@link MultiPaxosMachine}. */
export interface MultiPaxosOptions extends LogMachineOptions {
  /**
   * Returns the quorums of phase 1 (promise) and phase 2 (accept) for these voters. Must be the same on all members, and
   * must always return the same quorums for the same voters: a node refuses to open with others. If
   * this function throws, the membership change is refused; `flexible` from `quorate/quorum` throws when two quorums do
   * not intersect.
   * @defaultValue majorities for both
   */
  readonly quorums?: (voters: readonly NodeId[]) => FlexibleSystem;
  /**
   * The maximum bytes of entries in one message. A single entry may be larger.
   *
   * @defaultValue 256 KiB: large enough to use the network's bandwidth, and small enough not to delay the next
   * heartbeat. A node lowers it to what fits into a message of its transport
   */
  readonly maxAcceptBytes?: number;
  /**
   * The maximum bytes of open proposals: those that still wait to be chosen, stored or applied on this node. Further
   * proposals are refused, but a single larger proposal is accepted while no other is open. This also limits how many
   * bytes a new leader must recover, and how many a member accepts before its disk has stored them.
   * @defaultValue 16 MiB: half of a file journal's default limit on pending writes
   */
  readonly maxOpenBytes?: number;
}

/** {@link MultiPaxosOptions} after validation, with the defaults filled in. */
export type ResolvedMultiPaxosOptions = Required<MultiPaxosOptions>;

/**
 * Validates a machine's options and fills in the defaults.
 * @throws InvalidOptionError
 */
export function resolveOptions(options: MultiPaxosOptions): ResolvedMultiPaxosOptions {
  const defaults = { quorums: majorities, maxAcceptBytes: 256 * 1024, maxOpenBytes: 16 * 1024 * 1024 };
  return resolveLogMachineOptions(options, defaults, {});
}

/**
 * The default quorums. Any two majorities intersect, so this skips the check of `flexible`, which would enlarge the
 * machine's bundle.
 */
export function majorities(voters: readonly NodeId[]): FlexibleSystem {
  const system = majority(voters);
  return { phase1: system, phase2: system };
}
