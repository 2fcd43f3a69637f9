import { ELECTION_TIMEOUT_MS } from '../../host/log/log-options.ts';
import { resolveLeaderLogOptions, type LeaderLogOptions } from '../../raft/leader-log/options.ts';

/**
 * Options of a {@link ZabMachine}. There is no `electionPriority`: the server with the longest history leads, and the
 * greatest id breaks ties.
 */
export interface ZabOptions extends Omit<LeaderLogOptions, 'electionPriority'> {
  /**
   * How long a server waits for a vote for a better candidate, in milliseconds, once a majority agrees and the other
   * servers have not answered. At most half of `electionTimeoutMs`.
   * @defaultValue a fifth of `electionTimeoutMs`. By default that is 200, as in ZooKeeper
   */
  readonly finalizeWaitMs?: number;
}

/** {@link ZabOptions} with all defaults filled in. */
export type ResolvedZabOptions = Required<ZabOptions & LeaderLogOptions>;

/**
 * Validates a machine's options and fills in the defaults.
 * @throws InvalidOptionError
 */
export function resolveOptions(options: ZabOptions): ResolvedZabOptions {
  const { electionTimeoutMs = ELECTION_TIMEOUT_MS } = options;
  return resolveLeaderLogOptions<ZabOptions & LeaderLogOptions>(
    { ...options, electionPriority: 1 },
    { finalizeWaitMs: electionTimeoutMs / 5 },
    { finalizeWaitMs: { min: 0, max: electionTimeoutMs / 2, integer: false } },
  );
}
