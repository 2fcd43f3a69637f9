import { InvalidOptionError } from '../../core/errors.ts';
import { MAX_INFLIGHT_BYTES } from '../../host/consensus/send-window.ts';
import {
  FRACTION,
  resolveLogMachineOptions,
  type OptionRanges,
  type LogMachineOptions,
} from '../../host/log/log-machine-options.ts';

/** The options that the machines of Raft, Zab and primary-backup share. */
export interface LeaderLogOptions extends LogMachineOptions {
  /**
   * Whether a leader steps down if it has not heard from a majority for an election timeout, so that its clients look
   * for the new leader (thesis, section 6.2). The leader checks once per election timeout, so stepping down may take up
   * to two.
   * @defaultValue `true`
   */
  readonly checkQuorum?: boolean;
  /**
   * How much this server is preferred as leader, from 0 to 1. With 0, the server waits one election timeout longer than
   * with 1 before it starts an election. Votes do not depend on the priority, so an election never waits for a
   * preferred server that is down.
   * @defaultValue 1
   */
  readonly electionPriority?: number;
  /**
   * The maximum bytes of entries in one append. A single entry may be larger.
   *
   * @defaultValue 256 KiB: large enough to use the network's bandwidth, and small enough not to delay the next
   * heartbeat. A node lowers it to what fits into a message of its transport
   */
  readonly maxAppendBytes?: number;
  /**
   * How many appends to one follower may be unanswered.
   * @defaultValue 32: this number times `maxAppendBytes` limits the bytes that are buffered for a slow follower
   */
  readonly maxInflightAppends?: number;
  /**
   * The maximum bytes of unacknowledged entries in flight to one follower. A single append may be larger.
   *
   * @defaultValue 8 MiB: the size of 32 full appends. Lower it if followers or links are slow
   */
  readonly maxInflightBytes?: number;
  /**
   * The maximum bytes of proposals that wait to be committed, stored or applied on the leader. Further proposals are
   * refused. A single larger proposal is accepted while nothing else waits.
   * @defaultValue 16 MiB: half of a file journal's default limit on pending writes
   */
  readonly maxUncommittedBytes?: number;
  /**
   * The size of the chunks in which a snapshot is sent. A transfer that keeps failing backs off for up to 30 election
   * timeouts, and shows in the leader's `problems`. The member reports the cause, such as a full disk, to `onError`.
   * @defaultValue 256 KiB. A node lowers it to what fits into a message of its transport
   */
  readonly snapshotChunkBytes?: number;
}

/** {@link LeaderLogOptions} with all defaults filled in. */
export type ResolvedLeaderLogOptions = Required<LeaderLogOptions>;

/**
 * Validates a machine's options and fills in the defaults.
 * @param protocolDefaults - the defaults of the protocol-specific options
 * @param protocolLimits - the allowed ranges of those options
 * @throws InvalidOptionError
 */
export function resolveLeaderLogOptions<Options extends LeaderLogOptions>(
  options: Options,
  protocolDefaults: Required<Omit<Options, keyof LeaderLogOptions>>,
  protocolLimits: OptionRanges<Options> = {},
): Required<Options> {
  const defaults = {
    ...protocolDefaults,
    checkQuorum: true,
    electionPriority: 1,
    maxAppendBytes: 256 * 1024,
    maxInflightAppends: 32,
    maxInflightBytes: MAX_INFLIGHT_BYTES,
    maxUncommittedBytes: 16 * 1024 * 1024,
    snapshotChunkBytes: 256 * 1024,
  };
  const limits = { electionPriority: FRACTION, maxInflightAppends: { min: 1, max: 65_536 }, ...protocolLimits };
  const resolved = resolveLogMachineOptions<LeaderLogOptions>(options, defaults, limits);
  if (resolved.leaseReads && !resolved.checkQuorum) {
    throw new InvalidOptionError('leaseReads', true, 'false when checkQuorum is false');
  }
  return resolved as Required<Options>;
}
