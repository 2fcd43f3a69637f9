import type { HistogramStatus } from '../../core/histogram.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { NodeStatus } from '../driver/channel-driver.ts';
import type { Member } from '../driver/members.ts';
import type { EndpointSource } from '../members/member-source.ts';
import type { CallOptions } from '../requests/call-options.ts';
import type { LogEndpointsOptions } from './member-sources.ts';
import type { Membership } from './membership.ts';
import type { MemberProblem } from './problems.ts';
import type { ReadyOptions } from './ready.ts';
import type { LastSnapshot, SnapshotFailure } from './snapshot-taking.ts';

/** A change to the members of a cluster. A new voter first catches up on the log without voting. */
export type MembershipChange =
  /** Replaces all members. A member in both lists is a voter. */
  | { readonly type: 'set'; readonly voters: readonly Member[]; readonly learners: readonly Member[] }
  /** Adds a member, or changes the role or address of an existing one. */
  | { readonly type: 'add'; readonly member: Member; readonly as: 'voter' | 'learner' }
  | { readonly type: 'remove'; readonly member: NodeId };

/** A {@link MembershipChange} as nodes accept it: `role` is optional when adding a member, and defaults to voter. */
export type MembershipRequest =
  | MembershipChange
  | { readonly type: 'add'; readonly member: Member; readonly role?: 'voter' | 'learner' };

/** Options of `changeMembers`. */
export interface ChangeMembersOptions extends CallOptions {
  /**
   * Makes the change even if the voters that answer would not form a majority. The cluster then stops until enough of
   * them are back.
   *
   * @defaultValue false
   */
  readonly force?: boolean | undefined;
}

/**
 * A node of a replicated log: all nodes apply the same commands in the same order. Code written against this interface
 * works with every consensus protocol that implements it.
 *
 * @typeParam Result - what the state machine returns for a command
 */
export interface ReplicatedLog<Result = unknown> extends AsyncDisposable {
  /**
   * Resolves when this node takes part in a working cluster: it knows a leader, and a linearizable read succeeded here.
   * Retries until then. Optional for custom logs.
   *
   * @throws NotReadyError when the wait times out or the node fails; the message gives the cause and the remedy
   * @throws ClosedError when the node is closed
   */
  ready?(options?: ReadyOptions): Promise<void>;
  /**
   * Replicates a command, and resolves with the result of applying it on this node. You may change the command's bytes
   * after the call.
   *
   * @throws QuorateError whose `outcome` tells whether the command may still be applied: `failed` if it will not be,
   * `unknown` if it may be. The codes depend on the protocol: see `RaftNode.propose`, for example
   */
  propose(command: Uint8Array, options?: CallOptions): Promise<Result>;
  /**
   * Resolves once this node's state machine has applied every command that any node acknowledged before this call. Read
   * the state machine after that to get a linearizable read.
   *
   * @throws QuorateError when the read cannot be confirmed; it is safe to retry
   */
  read(options?: CallOptions): Promise<void>;
  /**
   * Changes the members, and resolves once the change is complete. A new voter counts only after it has caught up,
   * which may take long; use the signal to stop waiting. If a new voter does not answer at all, the call rejects after
   * `callTimeoutMs`.
   *
   * @throws QuorateError with code `no-live-majority` when the voters that answer would not form a majority, unless
   * `force` is set
   * @throws QuorateError whose `outcome` tells whether the change may still happen, as for
   * {@link ReplicatedLog.propose}
   */
  changeMembers(change: MembershipChange, options?: ChangeMembersOptions): Promise<void>;
  /** Returns the current status of this node. */
  status(): ReplicatedLogStatus;
  /**
   * Takes a snapshot of the state machine so that the log can be compacted. Resolves with the last index that
   * the snapshot covers, once it is durable. If a member needs its third snapshot in a row, the leader first lets it
   * catch up, as long as it advances and the log stays within its limits.
   *
   * @throws QuorateError with code `closed` when the node is closed, or `node-failed` when it has failed
   */
  snapshot(): Promise<number>;
  /**
   * Closes the node, which stops taking part in the cluster. Pending calls reject. It does not wait for an async
   * `apply`, `snapshot` or `restore`. Closing twice is harmless.
   */
  close(): Promise<void>;
}

/**
 * What the nodes of Raft, Multi-Paxos and Zab have in common, including their events. Use it as the type of a node whose
 * protocol is chosen at run time. To accept custom logs too, take a {@link ReplicatedLog}.
 *
 * @typeParam Result - what the state machine returns for a command
 */
export interface LogNode<Result = unknown> extends ReplicatedLog<Result> {
  /** See {@link ReplicatedLog.ready}. */
  ready(options?: ReadyOptions): Promise<void>;
  /** See {@link ReplicatedLog.changeMembers}. */
  changeMembers(change: MembershipRequest, options?: ChangeMembersOptions): Promise<void>;
  /** Resolves when a retry makes sense after the error `overloaded`. */
  drained(options?: CallOptions): Promise<void>;
  /**
   * Stops the node gracefully: refuses new proposals, finishes the pending ones, and closes. Calls still pending after
   * two election timeouts reject. A second call waits for the same stop; `close` cuts it short.
   */
  stop(): Promise<void>;
  /**
   * Returns the voters and learners as a source, for `Heartbeats`, `followEndpoints` and every other part that takes
   * members. It has the members in this node's log, whether or not they are up. The list is known once it includes this
   * node. The source ends when the node closes.
   *
   * @throws InvalidOptionError; the signal's reason if it has aborted
   */
  endpoints(options?: LogEndpointsOptions): EndpointSource;
  /** Returns the current status of this node. */
  status(): LogNodeStatus;
  /** Adds a listener for an event. */
  on<Name extends keyof CommonLogEvents>(event: Name, listener: (...values: CommonLogEvents[Name]) => void): this;
  /** Adds a listener for the next event of this name. */
  once<Name extends keyof CommonLogEvents>(event: Name, listener: (...values: CommonLogEvents[Name]) => void): this;
  /** Removes a listener. */
  off<Name extends keyof CommonLogEvents>(event: Name, listener: (...values: CommonLogEvents[Name]) => void): this;
}

/** The events of a {@link LogNode}, with the arguments of their listeners. */
export interface CommonLogEvents extends LogNodeEvents {
  /** The role of this node changed. All protocols have the role `leader`. */
  role: [change: { readonly role: string; readonly leader: NodeId | null }];
  /** The leader changed, or no leader is known any more. Multi-Paxos passes no term. */
  leader: [leader: NodeId | null, term?: number];
  /** The members have changed. */
  members: [members: Membership];
}

/** The status of a {@link ReplicatedLog}. */
export interface ReplicatedLogStatus {
  readonly id: NodeId;
  /**
   * The error of the journal or state machine that stopped this node; open the node again. `null` while it runs, and
   * after a normal close.
   */
  readonly failed: Error | null;
  /** The problems of this node and of other members; empty when all is well. Optional for custom logs. */
  readonly problems?: readonly MemberProblem[];
  /** The leader, as far as this node knows; `null` once this node has failed or closed. */
  readonly leader: NodeId | null;
  /** The members that vote. */
  readonly members: readonly NodeId[];
  /** The members that get the log and do not vote. */
  readonly learners: readonly NodeId[];
  /**
   * The address of each member by id, in the transport's format; `null` if the address is set by other means. Servers
   * pass these to their clients. Includes learners, and voters that a change in progress is replacing.
   */
  readonly addresses: Readonly<Record<NodeId, string | null>>;
  /** The highest index known to be committed. */
  readonly commitIndex: number;
  /** The highest index that the state machine here has applied. */
  readonly appliedIndex: number;
  /** The last index of the log here. */
  readonly lastIndex: number;
  /** The index that the last snapshot covers; 0 for none. */
  readonly snapshotIndex: number;
}

/** The events of any replicated log node, with the arguments of their listeners. */
export interface LogNodeEvents {
  /**
   * On leaders: an entry is too large to send to a member, because that member has a lower limit on message size. The
   * leader takes a snapshot at once, and the member lags until it gets the snapshot. Without a listener, `onError` gets
   * an error.
   */
  tooLarge: [entry: { readonly member: NodeId; readonly index: number }];
  /** A snapshot of this node is durable; the log before it may have been compacted. */
  snapshot: [index: number];
  /**
   * A snapshot of this node failed: the state machine threw, or the journal had no free space. The log is kept, and the
   * next snapshot is taken at the usual time. The error is reported if there is neither a listener nor a waiting
   * caller.
   */
  snapshotFailed: [error: unknown];
  /** A snapshot of another member replaced the state machine's state. */
  installed: [index: number];
  /**
   * The node has stopped: its journal or its state machine failed. Open the node again. Without a listener, the error
   * goes to `onError`, and is then thrown as an uncaught exception, which ends the process.
   */
  failed: [error: unknown];
}

/** The status of any replicated log node. */
export interface LogNodeStatus extends NodeStatus, ReplicatedLogStatus {
  /** The problems of this node and of other members. Empty when all is well, and after `close`. */
  readonly problems: readonly MemberProblem[];
  /** On leaders: whether a membership change is queued or in progress. */
  readonly changing: boolean;
  /** The last snapshot that this node took or received since it was opened. */
  readonly lastSnapshot: LastSnapshot | null;
  /** Why the last snapshot failed; `null` if it did not. The log keeps growing until a snapshot succeeds. */
  readonly snapshotFailure: SnapshotFailure | null;
  /** The queue limits beyond which calls are refused as `overloaded`. */
  readonly limits: LogLimits;
  /** The counters and timings of this node since it was opened. */
  readonly metrics: LogNodeMetrics;
}

/** The counters and timings of a replicated log node since it was opened. */
export interface LogNodeMetrics {
  /** How often a new leader took over, as far as this node noticed. */
  readonly leaderChanges: number;
  /** How many proposals made on this node were rejected, for any reason. */
  readonly failedProposals: number;
  /** How long successful proposals took, from the call to the answer, in seconds. */
  readonly proposalSeconds: HistogramStatus;
  /** The round-trip times of this node's heartbeats to each member, in seconds. */
  readonly roundTripSeconds: Readonly<Record<NodeId, HistogramStatus>>;
}

/** The limits of a node's queues, as reported in a {@link LogNodeStatus}. */
export interface LogLimits {
  /** The maximum number of pending reads: the option `maxPendingReads`. */
  readonly reads: number;
  /**
   * On leaders: the maximum bytes of pending proposals. This is the option `maxUncommittedBytes`, or `maxOpenBytes` in
   * Multi-Paxos.
   */
  readonly proposedBytes: number;
}
