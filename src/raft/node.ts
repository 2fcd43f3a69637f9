import { openInCluster } from '../host/cluster/open.ts';
import type { AnyStateMachine } from '../host/log/state-machine.ts';
import { LeaderLogNode, type LeaderLogEvents } from './leader-log/node/node.ts';
import type { ResolvedNodeOptions } from './leader-log/node/options.ts';
import type { FollowerStatus, LeaderLogQueues, LeaderLogStatus } from './leader-log/node/status.ts';
import { recover } from './leader-log/recovery.ts';
import { RaftMachine } from './machine.ts';
import { resolveNodeOptions, type RaftNodeOptions } from './node-options.ts';
import { parseMessage } from './parse.ts';
import { initialState, type RaftState, type Role } from './state.ts';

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
 * One server of a Raft cluster. With `forwardProposals`, any member takes any call, and waits through an election.
 * Without it, a follower serves reads, and refuses proposals with a {@link NotLeaderError} that names the leader.
 *
 * - Followers apply the last write of a burst up to 2 ms late.
 * - A sole voter becomes leader as soon as it opens, so add listeners before you await anything else. With
 *   `leaseReads`, it first waits for an election timeout if voters were removed since its last snapshot.
 * - A slow message is not a lost message. The leader resends entries only once the member has answered a later message,
 *   and waits longer before each repeat. Members keep the messages that arrive after a gap.
 * - Snapshots are pipelined, and resume after a loss or a short outage. They slow down when messages begin to queue. A
 *   transfer starts over if the receiver restarts or the leader changes.
 * - Forwarded proposals have a window, so that they do not delay the follower's heartbeat replies. Further calls wait
 *   in order, and count in the follower's `queues.proposals`. Beyond 262,144 pending calls or 64 MiB of waiting
 *   commands (`maxUncommittedBytes`, if that is more), they are refused as `overloaded`.
 * - `snapshot()` takes a snapshot at once, which restarts a transfer in progress. If a member already needs its third
 *   snapshot in a row, the call waits for it like an automatic snapshot, unless the member stops advancing.
 * - A cluster has up to 64 members (`MAX_MEMBERS`), with addresses of up to 1024 characters (`MAX_ADDRESS_LENGTH`).
 * - A forwarded proposal's `timeout` and `closed` have the outcome `failed` if it was still waiting to be sent.
 * - `journal-diverged` can miss the commits since a killed member's last write, as the commit index gets no fsync of
 *   its own. It can also miss entries before the last 256 terms of the leader's snapshot, and other commands under the
 *   same term, once they have left the leader's log or the member's memory.
 * - Members start a snapshot up to a quarter before `snapshotEveryEntries` or `snapshotEveryBytes`, so that they rarely
 *   take large snapshots at the same time.
 * - `forgetLeader()` lets a member vote at once, if you know that the leader is gone. It does not work with
 *   `leaseReads`.
 * - For `no-live-majority`, a voter at a new address counts only once the leader uses that address.
 * - After the event `failed`, restart the process. Without a listener, that error is uncaught, unless it
 *   only says that you closed the journal first.
 */
export class RaftNode<Result = unknown> extends LeaderLogNode<Result, Role, RaftNodeEvents> {
  /**
   * Recovers from the journal, restores the state machine, and starts the node. With an empty journal, a server listed
   * in `members` becomes an initial member, and takes part once enough other members have recorded its journal's
   * identity. A server that returns without that journal stops with the event `failed` and the code `journal-lost`,
   * unless `rejoin` is set.
   *
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws QuorateError with code `journal-inconsistent` when the journal lacks entries, `journal-mismatch` when
   * another member or protocol wrote it, `malformed` when it holds records that Raft did not write
   */
  static async open<Result>(options: RaftNodeOptions<Result, AnyStateMachine<Result>>): Promise<RaftNode<Result>> {
    return openInCluster(
      resolveNodeOptions(options),
      options,
      async (resolved) => new RaftNode(resolved, await recover(initialState(resolved.tuning), resolved)),
    );
  }

  private constructor(options: ResolvedNodeOptions<Result>, state: RaftState) {
    super(options, { machine: new RaftMachine(options.tuning, state), parse: parseMessage });
  }

  /** Returns the current status of this node. */
  override status(): RaftNodeStatus {
    return super.status();
  }
}
