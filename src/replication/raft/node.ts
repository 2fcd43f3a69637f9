import type { Emitter } from '../../io/driver/emitter.js';
import type { ResolvedNodeOptions } from '../consensus/leader-log/node/options.js';
import type { FollowerStatus, LeaderLogQueues, LeaderLogStatus } from '../consensus/leader-log/node/status.js';
import { LeaderLogNode, type LeaderLogEvents, type NodeProtocol } from '../consensus/leader-log/node/node.js';
import { recover } from '../consensus/leader-log/recovery.js';
import type { AnyStateMachine } from '../log/state-machine.js';
import { RaftMachine } from './machine.js';
import { resolveNodeOptions, type RaftNodeOptions } from './node-options.js';
import { parseMessage } from './parse.js';
import { initialState, type RaftState, type Role } from './state.js';

/** The events of a {@link RaftNode}, with the arguments of their listeners. */
export interface RaftNodeEvents extends LeaderLogEvents<Role> {}

/** The status of a {@link RaftNode}. */
export interface RaftNodeStatus extends LeaderLogStatus<Role> {
  /** On leaders: the replication progress of each other member. */
  readonly peers: readonly RaftPeerStatus[];
  readonly queues: RaftQueues;
}

/** What a Raft leader knows about another member. */
export interface RaftPeerStatus extends FollowerStatus {}

/** The queue sizes of a {@link RaftNode}. */
export interface RaftQueues extends LeaderLogQueues {}

/**
 * `LeaderLogNode`, typed as a plain emitter. This keeps the public type of {@link RaftNode} compatible with earlier
 * releases, in which it extended the emitter directly. The interface below adds the other methods.
 */
const Base = LeaderLogNode as unknown as new (
  options: ResolvedNodeOptions<unknown>,
  protocol: NodeProtocol,
) => InstanceType<typeof Emitter<RaftNodeEvents>>;

/**
 * One server of a Raft cluster. Propose commands on the leader: other members refuse them with a {@link NotLeaderError}
 * that names the leader, unless `forwardProposals` is set. Reads work on every member that knows of a leader.
 */
export class RaftNode<Result = unknown> extends Base {
  /**
   * Recovers from the journal, restores the state machine, and starts the node. With an empty journal, a server listed
   * in `members` becomes an initial member, and takes part once enough other members have recorded its journal's
   * identity. A server that returns without that journal stops with the event `failed` and the code `journal-lost`.
   *
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws QuorateError with code `journal-inconsistent` when the journal lacks entries, `journal-mismatch` when
   * another member, Zab or primary-backup wrote it, `malformed` when it holds records that Raft did not write
   */
  static async open<Result>(options: RaftNodeOptions<Result, AnyStateMachine<Result>>): Promise<RaftNode<Result>> {
    const resolved = resolveNodeOptions(options);
    return new RaftNode(resolved, await recover(initialState(resolved.tuning), resolved));
  }

  private constructor(options: ResolvedNodeOptions<Result>, state: RaftState) {
    super(options, { machine: new RaftMachine(options.tuning, state), parse: parseMessage });
  }
}

/** The methods of a {@link RaftNode}, apart from events. */
export interface RaftNode<Result = unknown> extends LeaderLogNode<Result, Role, RaftNodeEvents> {
  /** Returns the current status of this node. */
  status(): RaftNodeStatus;
}
