import { blankState, type LeaderLogState } from './leader-log/state.ts';
import { resolveOptions, type RaftOptions } from './options.ts';

/**
 * The current role of a server. See figure 4 of the Raft paper, and section 9.6 of the Raft thesis for `preCandidate`.
 */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** Everything that a Raft server knows: plain data. @group Machine */
export interface RaftState extends LeaderLogState {
  role: Role;
}

/**
 * The state of a server that has never run. It knows no members until a leader sends the configuration.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function initialState(options: RaftOptions): RaftState {
  return blankState(resolveOptions(options));
}
