import type { NodeId } from '../../../base/core/node-id.js';
import { majority } from '../../../base/quorum/majority.js';
import type { FlexibleSystem } from '../../../base/quorum/pairs.js';
import { resolveLogMachineOptions, type LogMachineOptions } from '../../log/log-machine-options.js';

/** Options of a {@link MultiPaxosMachine}. */
export interface MultiPaxosOptions extends LogMachineOptions {
  /**
   * Who must promise to a leader, and who must accept a value, of these voters. The same on all members. A change of members
   * is refused when it throws, as `flexible` of `quorate/quorum` does when two quorums do not meet.
   * @defaultValue majorities for both
   */
  readonly quorums?: (voters: readonly NodeId[]) => FlexibleSystem;
  /**
   * The most bytes of entries in one message, a single larger entry excepted.
   * @defaultValue 256 KiB: large enough to fill a network, small enough not to delay a heartbeat behind it
   */
  readonly maxAcceptBytes?: number;
  /**
   * The most bytes of proposals that may be open: not chosen, not durable here, or not applied here. More are refused; a
   * single larger one is taken while nothing else is open. Bounds what a new leader has to find out, and what a member takes
   * from a leader before its own disk has it.
   * @defaultValue 16 MiB: half of what a file journal lets wait by default
   */
  readonly maxOpenBytes?: number;
}

/** {@link MultiPaxosOptions} with nothing left open. */
export type ResolvedMultiPaxosOptions = Required<MultiPaxosOptions>;

/** @throws InvalidOptionError */
export function resolveOptions(options: MultiPaxosOptions): ResolvedMultiPaxosOptions {
  const own = { quorums: majorities, maxAcceptBytes: 256 * 1024, maxOpenBytes: 16 * 1024 * 1024 };
  return resolveLogMachineOptions(options, own, {});
}

/** Any two majorities meet, so that `flexible` need not see to it, which would take a fifteenth of the core. */
function majorities(voters: readonly NodeId[]): FlexibleSystem {
  const system = majority(voters);
  return { phase1: system, phase2: system };
}
