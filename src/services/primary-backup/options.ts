import { InvalidOptionError } from '../../core/errors.ts';
import { MAX_MEMBERS } from '../../host/driver/members.ts';
import { ELECTION_TIMEOUT_MS } from '../../host/log/log-options.ts';
import { resolveLeaderLogOptions, type LeaderLogOptions } from '../../raft/leader-log/options.ts';

/** Options of a {@link PrimaryBackupMachine}. Give all members the same options; the primary's options apply. */
export interface PrimaryBackupOptions extends Omit<LeaderLogOptions, 'checkQuorum' | 'leaseReads' | 'maxClockDrift'> {
  /**
   * Which backups must have a command before it is acknowledged.
   *
   * - `'all'`: all that are in sync. A backup that lags is removed from the in-sync set, and any member of the set can
   *   take over alone.
   * - A number k: any k of the n backups. Commands do not wait for the other backups, and a failover needs n - k + 1
   *   members.
   * - 0: no backup. This is the mode of `AsyncPrimaryBackupNode`.
   *
   * @defaultValue `'all'`
   */
  readonly acks?: 'all' | number;
  /**
   * The minimum size of the in-sync set, including the primary. With 2, the primary stops accepting commands when its
   * last backup fails. Cannot be combined with a number in `acks`.
   * @defaultValue 1: the primary continues without backups, and no member can take over until a backup has caught up
   */
  readonly minInSync?: number;
  /**
   * How long a backup may lag or be silent before it is removed from the in-sync set, in milliseconds. Commands wait
   * for the backup until then. Must be at least four heartbeat intervals. Time during which the primary itself was
   * paused does not count.
   * @defaultValue `electionTimeoutMs`
   */
  readonly maxLagMs?: number;
  /**
   * Whether a backup takes over by itself when the primary is silent for `electionTimeoutMs`. With `'manual'`, a backup
   * waits for a call of `promote`. In both modes, a restarted primary can resume its role without that call.
   * @defaultValue `'automatic'`
   */
  readonly failover?: 'automatic' | 'manual';
}

/** {@link PrimaryBackupOptions} with all defaults filled in. */
export type ResolvedPrimaryBackupOptions = Required<PrimaryBackupOptions & LeaderLogOptions>;

/**
 * Validates a machine's options and fills in the defaults.
 * @throws InvalidOptionError
 */
export function resolveOptions(options: PrimaryBackupOptions): ResolvedPrimaryBackupOptions {
  const { electionTimeoutMs = ELECTION_TIMEOUT_MS, heartbeatIntervalMs = electionTimeoutMs / 10 } = options;
  const minLagMs = 4 * heartbeatIntervalMs;
  const resolved = resolveLeaderLogOptions<PrimaryBackupOptions & LeaderLogOptions>(
    { ...options, checkQuorum: true, leaseReads: false },
    { acks: 'all', minInSync: 1, maxLagMs: Math.max(electionTimeoutMs, minLagMs), failover: 'automatic' },
    { minInSync: { min: 1, max: MAX_MEMBERS }, maxLagMs: { min: minLagMs, max: 7_200_000, integer: false } },
  );
  const { acks, minInSync, failover } = resolved;
  if (acks !== 'all' && !(Number.isInteger(acks) && acks >= 0 && acks < MAX_MEMBERS)) {
    throw new InvalidOptionError('acks', acks, "'all', or a number of backups");
  }
  if (usesAckCount(resolved) && minInSync !== 1)
    throw new InvalidOptionError('minInSync', minInSync, 'left out when acks is a number');
  if (failover !== 'automatic' && failover !== 'manual')
    throw new InvalidOptionError('failover', failover, "'automatic' or 'manual'");
  return resolved;
}

/**
 * Whether `acks` is a positive number, so that a commit needs that many backups. Otherwise a commit needs the whole
 * in-sync set, even in asynchronous mode (`acks: 0`).
 */
export function usesAckCount({ acks }: ResolvedPrimaryBackupOptions): boolean {
  return acks !== 'all' && acks > 0;
}

/** The minimum number of copies that the options require. */
export function minCopies(options: ResolvedPrimaryBackupOptions): number {
  return usesAckCount(options) ? Number(options.acks) + 1 : options.minInSync;
}
