import { checkOptionKeys } from '../core/options.ts';
import { JOIN_KEYS, type JoinOptions } from '../host/cluster/open.ts';
import type { SetByNode } from '../host/log/log-machine-options.ts';
import { LOG_NODE_KEYS, LOG_TUNING_KEYS } from '../host/log/log-options.ts';
import type { AnyStateMachine, StateMachine } from '../host/log/state-machine.ts';
import {
  FLOW_CONTROL_KEYS,
  resolveLeaderLogNodeOptions,
  type LeaderLogNodeOptions,
  type ResolvedNodeOptions,
} from './leader-log/node/options.ts';
import { resolveOptions, type RaftOptions, type ResolvedRaftOptions } from './options.ts';

/** Options of a {@link RaftNode}. */
export interface RaftNodeOptions<Result = unknown, Machine = StateMachine<Result>>
  extends Omit<RaftOptions, SetByNode | 'trailingEntries'>, LeaderLogNodeOptions<Result, Machine>, JoinOptions {}

/** The options that replicas and members pass on to their node. */
export const RAFT_TUNING_KEYS =
  `${LOG_TUNING_KEYS} ${FLOW_CONTROL_KEYS} preVote checkQuorum electionPriority failback` as const;

/**
 * Validates a node's options and fills in the defaults.
 * @throws InvalidOptionError
 */
export function resolveNodeOptions<Result>(
  options: RaftNodeOptions<Result, AnyStateMachine<Result>>,
): ResolvedNodeOptions<Result, ResolvedRaftOptions> {
  checkOptionKeys('RaftNode.open', options, `${RAFT_TUNING_KEYS} ${LOG_NODE_KEYS} ${JOIN_KEYS} forwardProposals`);
  return resolveLeaderLogNodeOptions('Raft', options, resolveOptions);
}
