/**
 * Metric collectors for a member of a replicated log (Raft, Multi-Paxos, Zab or primary-backup), its client sessions
 * and its store.
 */
import type { HistogramStatus } from '../../../core/histogram.ts';
import type { PeerStatus, Transport } from '../../../core/transport.ts';
import type { LogNode } from '../../../host/log/replicated-log.ts';
import type { SessionMachineStatus } from '../../../host/sessions/with-sessions.ts';
import type { MultiPaxosNodeStatus } from '../../../paxos/multi-paxos/node-status.ts';
import type { LeaderLogStatus } from '../../../raft/leader-log/node/status.ts';
import type { RaftNodeStatus } from '../../../raft/node.ts';
import type { StoreContents } from '../../../services/coordination/embedded/service.ts';
import { counter, gauge, histogram, type Metric } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';
import { peerMetrics } from './transport.ts';

/** A `RaftNode` or a `MultiPaxosNode`. */
export interface ObservedNode {
  /** Returns the node's current status. */
  status(): RaftNodeStatus | MultiPaxosNodeStatus;
}

/** The result of `openMember`, `openReplica` or `openStore`, or your own object with these fields. */
export interface ObservedMember {
  readonly node: ObservedNode;
  /** The member's transport. If given, the metrics include messages and bytes by peer. */
  readonly transport?: Pick<Transport, 'status'>;
  /** The member's journal. If it comes from `openFileJournal`, the metrics include disk latency. */
  readonly journal?: object;
}

/** The data that the collector reads from a member at each scrape. */
export interface MemberReading {
  readonly node: RaftNodeStatus | MultiPaxosNodeStatus;
  /** The node's counters and histograms. */
  readonly measured: RaftNodeStatus['metrics'];
  readonly peers: readonly PeerStatus[];
  readonly syncSeconds: HistogramStatus | undefined;
}

/** A node with any status, such as one of Zab or primary-backup. */
export interface ObservedLogNode<Status> {
  /** Returns the node's current status. */
  status(): Status;
}

/** A node of a replicated log, or a member that has such a node in its field `node`. */
export type ObservedLog<Status> =
  | ObservedLogNode<Status>
  | (Omit<ObservedMember, 'node'> & { readonly node: ObservedLogNode<Status> });

/** The data that the collector reads from an {@link ObservedLog} at each scrape. */
export type LogReading<Status> = Omit<MemberReading, 'node'> & { readonly node: Status };

type AnyStatus = LeaderLogStatus | MultiPaxosNodeStatus;

const metrics: readonly Metric<LogReading<AnyStatus>>[] = [
  gauge('quorate_raft_has_leader', 'Whether this member knows a leader.', ({ node }) => node.leader !== null),
  gauge('quorate_raft_is_leader', 'Whether this member leads.', ({ node }) => node.leader === node.id),
  gauge('quorate_raft_is_learner', 'Whether this member has no vote.', ({ node }) => node.learners.includes(node.id)),
  gauge(
    'quorate_raft_failed',
    'Whether this member stopped because its disk or its state machine failed.',
    ({ node }) => node.failed !== null,
  ),
  gauge('quorate_raft_members', 'Members, by whether they vote.', ['role'], ({ node }) => [
    ['voter', node.members.length],
    ['learner', node.learners.length],
  ]),
  gauge(
    'quorate_raft_problems',
    'Problems of members. status().problems lists them.',
    ({ node }) => node.problems.length,
  ),
  counter(
    'quorate_raft_leader_changes_seen_total',
    'How often a member began to lead.',
    ({ measured }) => measured.leaderChanges,
  ),
  counter(
    'quorate_raft_proposals_committed_total',
    'Entries of the log that are committed.',
    ({ node }) => node.commitIndex,
  ),
  counter(
    'quorate_raft_proposals_applied_total',
    'Entries of the log that are applied here.',
    ({ node }) => node.appliedIndex,
  ),
  gauge(
    'quorate_raft_log_entries',
    'Entries of the log that no snapshot covers.',
    ({ node }) => node.lastIndex - node.snapshotIndex,
  ),
  gauge('quorate_raft_log_memory_bytes', 'Bytes of the log in memory.', ({ node }) => node.queues.logBytes),
  gauge(
    'quorate_raft_snapshot_failing',
    'Whether the last snapshot failed, so that the log grows.',
    ({ node }) => node.snapshotFailure !== null,
  ),
  gauge(
    'quorate_raft_proposals_pending',
    'Proposals made here that wait for an answer.',
    ({ node }) => node.queues.proposals,
  ),
  counter(
    'quorate_raft_proposals_failed_total',
    'Proposals made here that were rejected, including those sent to a follower.',
    ({ measured }) => measured.failedProposals,
  ),
  histogram(
    'quorate_raft_proposal_duration_seconds',
    'How long proposals made here took until they were applied.',
    ({ measured }) => measured.proposalSeconds,
  ),
  gauge('quorate_raft_reads_pending', 'Linearizable reads made here that wait.', ({ node }) => node.queues.reads),
  histogram(
    'quorate_raft_wal_fsync_duration_seconds',
    'How long the disk took to make records durable.',
    ({ syncSeconds }) => syncSeconds,
  ),
  histogram(
    'quorate_raft_peer_round_trip_time_seconds',
    'How long heartbeats of this leader and their answers took.',
    ['to'],
    ({ measured }) => Object.entries(measured.roundTripSeconds),
  ),
  gauge(
    'quorate_raft_peer_lag_entries',
    'Entries of the log of this leader that the member lacks.',
    ['to'],
    ({ node }) => node.peers.map(({ id, lag }) => [id, lag]),
  ),
  counter(
    'quorate_raft_malformed_messages_total',
    'Received messages that were malformed.',
    ({ node }) => node.malformed,
  ),
  counter(
    'quorate_raft_dropped_messages_total',
    'Messages dropped because too many waited for the disk.',
    ({ node }) => node.droppedMessages,
  ),
  ...peerMetrics<LogReading<AnyStatus>>('quorate_raft', ({ peers }) => peers),
];

/**
 * Collects the main metrics of a replicated log, under the names that etcd uses: leader, log growth, proposals, disk
 * and peers. For a member of `quorate/state`, `quorate/coordination`, Raft or Multi-Paxos. A node alone gives no
 * transport or disk metrics; to get them, pass `{ node, transport, journal }`.
 */
export function raftMetrics(source: ObservedNode | ObservedMember): Collector<MemberReading>;
/** Collects the metrics of a Zab or primary-backup log, under the same names as for Raft. */
export function raftMetrics<Status extends LeaderLogStatus>(source: ObservedLog<Status>): Collector<LogReading<Status>>;
/** Collects the metrics of a log whose protocol is chosen at run time. */
export function raftMetrics(
  source: LogNode | (Omit<ObservedMember, 'node'> & { readonly node: LogNode }),
): Collector<MemberReading>;
export function raftMetrics<Status extends AnyStatus>(given: object): Collector<LogReading<Status>> {
  const source = given as ObservedLog<Status>; // the nodes of all protocols have such a status
  const { node, transport, journal } = 'node' in source ? source : { node: source };
  const read = (): LogReading<Status> => {
    const status = node.status();
    const fileJournal = journal as { status?: () => { readonly syncSeconds?: HistogramStatus } } | undefined;
    return {
      node: status,
      measured: status.metrics,
      peers: transport?.status().peers.filter(({ id }) => Object.hasOwn(status.addresses, id)) ?? [],
      syncSeconds: fileJournal?.status?.().syncSeconds,
    };
  };
  return collector(read, metrics);
}

/** Collects metrics of the clients of a replicated state, for a member of `quorate/state` or `quorate/coordination`. */
export function sessionMetrics(member: {
  status(): { readonly sessions: SessionMachineStatus };
}): Collector<SessionMachineStatus> {
  return collector(
    () => member.status().sessions,
    [
      gauge('quorate_sessions', 'Sessions of clients and members.', ({ sessions }) => sessions),
      gauge('quorate_sessions_max', 'The maximum number of sessions.', ({ limits }) => limits.maxSessions),
      gauge('quorate_session_results', 'Results kept for clients that retry.', ({ results }) => results),
    ],
  );
}

/**
 * Collects metrics of the keys, leases, locks and watches of the embedded store of `quorate/coordination`, from this
 * member's copy of the store.
 */
export function storeMetrics(store: { contents(): StoreContents }): Collector<StoreContents> {
  return collector(
    () => store.contents(),
    [
      gauge('quorate_store_keys', 'Keys.', ({ keys }) => keys),
      gauge('quorate_store_bytes', 'Bytes of keys and values.', ({ bytes }) => bytes),
      gauge(
        'quorate_store_max_bytes',
        'The limit of quorate_store_bytes: the option maxBytes.',
        ({ maxBytes }) => maxBytes,
      ),
      counter('quorate_store_writes_total', 'Writes so far.', ({ revision }) => revision),
      gauge('quorate_store_leases', 'Leases that have not ended.', ({ leases }) => leases),
      gauge(
        'quorate_store_leased_keys',
        'Keys that end with their lease: locks held or waited for, leaders, registered services.',
        ({ leasedKeys }) => leasedKeys,
      ),
      gauge('quorate_store_watches', 'Watches that wait for a change on this member.', ({ watches }) => watches),
    ],
  );
}
