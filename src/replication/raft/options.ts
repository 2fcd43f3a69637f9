import { InvalidOptionError } from '../../base/core/errors.js';
import { FRACTION, resolveLogMachineOptions, type LogMachineOptions } from '../log/log-machine-options.js';

/** Options of a {@link RaftMachine}. */
export interface RaftOptions extends LogMachineOptions {
  /**
   * Whether a server asks whether it could win before it raises its term, so that one that was cut off does not depose
   * a working leader when it comes back (thesis, section 9.6).
   * @defaultValue `true`
   */
  readonly preVote?: boolean;
  /**
   * Whether a leader that heard from no majority for an election timeout steps down, so that its clients look for the
   * new one (thesis, section 6.2). It looks once in that time, so that it may take twice as long.
   * @defaultValue `true`
   */
  readonly checkQuorum?: boolean;
  /**
   * How much this server is preferred as leader, from 0 to 1: with 0 it waits an election timeout longer than with 1
   * before it campaigns. Votes do not depend on it, so that an election never waits for somebody who is away.
   * @defaultValue 1
   */
  readonly electionPriority?: number;
  /**
   * The most bytes of entries in one append, a single larger entry excepted.
   * @defaultValue 256 KiB: large enough to fill a network, small enough not to delay a heartbeat behind it
   */
  readonly maxAppendBytes?: number;
  /**
   * How many appends to one follower may be unanswered.
   * @defaultValue 32; with `maxAppendBytes` this bounds what a slow follower can hold in buffers
   */
  readonly maxInflightAppends?: number;
  /**
   * How many bytes of entries may be on the way to one follower unanswered, a single append excepted.
   * @defaultValue 8 MiB: what 32 full appends have; fewer where followers or links are slow
   */
  readonly maxInflightBytes?: number;
  /**
   * The most bytes of proposals that may wait for commitment, for the leader's disk or for its state machine; more are
   * refused. A single larger one is taken while nothing else waits.
   * @defaultValue 16 MiB: half of what a file journal lets wait by default
   */
  readonly maxUncommittedBytes?: number;
  /**
   * The size of the pieces in which a snapshot is sent.
   * @defaultValue 256 KiB
   */
  readonly snapshotChunkBytes?: number;
}

/** {@link RaftOptions} with nothing left open. */
export type ResolvedRaftOptions = Required<RaftOptions>;

/** @throws InvalidOptionError */
export function resolveOptions(options: RaftOptions): ResolvedRaftOptions {
  const own = {
    preVote: true,
    checkQuorum: true,
    electionPriority: 1,
    maxAppendBytes: 256 * 1024,
    maxInflightAppends: 32,
    maxInflightBytes: 8 * 1024 * 1024,
    maxUncommittedBytes: 16 * 1024 * 1024,
    snapshotChunkBytes: 256 * 1024,
  };
  const limits = { electionPriority: FRACTION, maxInflightAppends: { min: 1, max: 65_536 } };
  const resolved = resolveLogMachineOptions(options, own, limits);
  if (resolved.leaseReads && !resolved.checkQuorum) {
    throw new InvalidOptionError('leaseReads', true, 'false without checkQuorum');
  }
  return resolved;
}
