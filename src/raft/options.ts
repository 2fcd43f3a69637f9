import { resolveLeaderLogOptions, type LeaderLogOptions } from './leader-log/options.ts';

/** Options of a {@link RaftMachine}. */
export interface RaftOptions extends LeaderLogOptions {
  /**
   * Whether a server checks that it could win an election before it raises its term. A server that was partitioned away
   * then does not depose a working leader when it returns (thesis, section 9.6).
   *
   * @defaultValue `true`
   */
  readonly preVote?: boolean;
}

/** {@link RaftOptions} with all defaults filled in. */
export type ResolvedRaftOptions = Required<RaftOptions>;

/**
 * Validates a machine's options and fills in the defaults.
 * @throws InvalidOptionError
 */
export function resolveOptions(options: RaftOptions): ResolvedRaftOptions {
  return resolveLeaderLogOptions(options, { preVote: true });
}
