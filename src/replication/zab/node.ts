import { checkOptionKeys } from '../../core/options.ts';
import { JOIN_KEYS, openInCluster, type JoinOptions } from '../../host/cluster/open.ts';
import type { SetByNode } from '../../host/log/log-machine-options.ts';
import { LOG_NODE_KEYS, LOG_TUNING_KEYS } from '../../host/log/log-options.ts';
import type { AnyStateMachine, StateMachine } from '../../host/log/state-machine.ts';
import { LeaderLogNode, type LeaderLogEvents } from '../../raft/leader-log/node/node.ts';
import {
  FLOW_CONTROL_KEYS,
  resolveLeaderLogNodeOptions,
  type LeaderLogNodeOptions,
  type ResolvedNodeOptions,
} from '../../raft/leader-log/node/options.ts';
import type { LeaderLogStatus } from '../../raft/leader-log/node/status.ts';
import { recover } from '../../raft/leader-log/recovery.ts';
import { ZabMachine } from './machine.ts';
import { parseMessage } from './messages.ts';
import { resolveOptions, type ZabOptions } from './options.ts';
import { initialState, type ZabRole, type ZabState } from './state.ts';

/** Options of a {@link ZabNode}. */
export interface ZabNodeOptions<Result = unknown, Machine = StateMachine<Result>>
  extends Omit<ZabOptions, SetByNode | 'trailingEntries'>, LeaderLogNodeOptions<Result, Machine>, JoinOptions {}

/** The events of a {@link ZabNode}, with the arguments of their listeners. */
export type ZabNodeEvents = LeaderLogEvents<ZabRole>;

/** The status of a {@link ZabNode}. `term` is the last epoch that the node has promised. */
export type ZabNodeStatus = LeaderLogStatus<ZabRole>;

const OPTION_KEYS =
  `${LOG_TUNING_KEYS} ${LOG_NODE_KEYS} ${JOIN_KEYS} ${FLOW_CONTROL_KEYS} checkQuorum finalizeWaitMs forwardProposals failback` as const;

/**
 * One server of a Zab ensemble: runs a {@link ZabMachine} on a transport, a journal and a clock, and drives a state
 * machine. Made by {@link ZabNode.open}. It has the calls, events and errors of a `RaftNode`; `term` is the epoch. It
 * does not speak the protocol of ZooKeeper's servers or clients.
 *
 * Each server sends each vote to all voters, so election traffic grows at least quadratically with the number of
 * voters.
 */
export class ZabNode<Result = unknown> extends LeaderLogNode<Result, ZabRole, ZabNodeEvents> {
  /**
   * Recovers from the journal, restores the state machine, and starts the node. With an empty journal, a server listed
   * in `members` becomes an initial member.
   *
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws QuorateError with code `journal-inconsistent` when the journal lacks entries, `journal-mismatch` when
   * another member or protocol wrote it, `malformed` when it holds invalid records
   */
  static async open<Result>(options: ZabNodeOptions<Result, AnyStateMachine<Result>>): Promise<ZabNode<Result>> {
    checkOptionKeys('ZabNode.open', options, OPTION_KEYS);
    return openInCluster(
      resolveLeaderLogNodeOptions('Zab', options, resolveOptions),
      options,
      async (resolved) => new ZabNode(resolved, await recover(initialState(resolved.tuning), resolved)),
    );
  }

  private constructor(options: ResolvedNodeOptions<Result>, state: ZabState) {
    super(options, { machine: new ZabMachine(options.tuning, state), parse: parseMessage });
  }
}
