import type { NodeId } from '../../core/node-id.ts';
import { idsOf } from '../../host/driver/members.ts';
import type { HostStatus } from '../../host/log/log-host.ts';
import type { ProtocolDiagnostics } from '../../host/log/problems.ts';
import type { LogNodeStatus } from '../../host/log/replicated-log.ts';
import { isQuorum } from '../../quorum/decide.ts';
import type { FlexibleSystem } from '../../quorum/pairs.ts';
import type { Ballot } from '../ballot.ts';
import type { FetchProgress } from './checkpoints.ts';
import type { MultiPaxosRole } from './commands.ts';
import { quorumsOf } from './context.ts';
import { majorities, type ResolvedMultiPaxosOptions } from './options.ts';
import { currentMembership, type MultiPaxosState, type PeerState } from './state.ts';
import { awaitsCheckpoint } from './too-large.ts';
import { lastIndex } from './vote-log.ts';

/**
 * The status of a {@link MultiPaxosNode} at the time of the call. Plain data, suitable for a status page or metrics.
 */
export interface MultiPaxosNodeStatus extends LogNodeStatus {
  /** The role of this node. A failed or closed node is a `follower` that knows no leader. */
  readonly role: MultiPaxosRole;
  /** The ballot of the leader, or this node's own ballot while it is a candidate. */
  readonly ballot: Ballot | null;
  /** The highest ballot that this node promised. */
  readonly promised: Ballot | null;
  /** On leaders: the replication progress of each other member. */
  readonly peers: readonly MultiPaxosPeerStatus[];
  readonly queues: MultiPaxosQueues;
  /** The quorums of the current voters. @defaultValue missing without the option `quorums` */
  readonly quorums?: FlexibleSystem;
}

/** The queue sizes of a {@link MultiPaxosNode}. Each queue has a limit in the options. */
export interface MultiPaxosQueues {
  /** Pending proposals made on this node. */
  readonly proposals: number;
  /** Pending reads made on this node. */
  readonly reads: number;
  /** On leaders: bytes of proposals that still wait to be chosen, stored or applied; see `maxOpenBytes`. */
  readonly openBytes: number;
  /** Entries that are chosen and not applied yet. */
  readonly unappliedEntries: number;
  /** Bytes of the log in memory; see `logMemoryBytes`. */
  readonly logBytes: number;
}

/** What a leader knows about another member. */
export interface MultiPaxosPeerStatus {
  readonly id: NodeId;
  /** The index up to which the member has durably accepted entries, or knows them to be chosen. */
  readonly acceptedIndex: number;
  /** How many entries the member lacks, as far as the leader knows. */
  readonly lag: number;
  /**
   * The index of an entry that is too large to send to this member, which therefore waits for a snapshot; `null` for
   * none.
   */
  readonly tooLargeIndex: number | null;
  /** Milliseconds since the member was last heard from, or since this node became leader if that is later. */
  readonly silentMs: number;
}

type MachineStatus = Omit<MultiPaxosNodeStatus, keyof HostStatus | 'queues'>;

/** The status fields that come from the machine's state. */
export function machineStatus(id: NodeId, state: MultiPaxosState, now: number): MachineStatus {
  const { role, leader, ballot, promised, admitted, change, chosenIndex, acceptedIndex, log } = state;
  const { voters, learners } = currentMembership(state).data;
  const peerStatus = (peer: PeerState): MultiPaxosPeerStatus => ({
    id: peer.id,
    acceptedIndex: peer.acceptedIndex,
    lag: acceptedIndex - peer.acceptedIndex,
    tooLargeIndex: awaitsCheckpoint(peer) ? peer.nextIndex : null,
    silentMs: now - peer.heardAt,
  });
  return {
    id,
    role: leader === id ? 'leader' : role,
    leader,
    ballot: ballot && { ...ballot },
    promised: promised && { ...promised },
    admitted,
    changing: change !== null,
    members: voters.map((member) => member.id),
    learners: learners.map((member) => member.id),
    addresses: Object.fromEntries([...voters, ...learners].map((member) => [member.id, member.address])),
    commitIndex: chosenIndex,
    lastIndex: lastIndex(log),
    snapshotIndex: log.snapshotIndex,
    peers: state.peers.map(peerStatus),
  };
}

/** Returns the `quorums` field of the status, or an empty object if the default majorities are used. */
export function quorumsStatus(
  options: ResolvedMultiPaxosOptions,
  state: MultiPaxosState,
): Pick<MachineStatus, 'quorums'> {
  const quorums = options.quorums === majorities ? null : quorumsOf(options, currentMembership(state).data);
  return quorums === null ? {} : { quorums };
}

/**
 * The facts from the machine's state that the host needs to explain why the log makes no progress.
 * `initialMembersNeeded` is the number of initial members that must have started before a new cluster can bootstrap.
 */
export function diagnosticsOf(
  options: ResolvedMultiPaxosOptions,
  state: MultiPaxosState,
  silentSince: number,
  fetchOf: (member: NodeId) => FetchProgress | undefined,
): ProtocolDiagnostics {
  const membership = currentMembership(state).data;
  const quorums = quorumsOf(options, membership);
  const { role, peers, promises } = state;
  const lagging = peers
    .filter(({ acceptedIndex }) => acceptedIndex < state.acceptedIndex)
    .map(({ id, acceptedIndex: index }) => {
      const fetch = fetchOf(id);
      if (fetch === undefined || index >= fetch.snapshotIndex) return { id, index };
      // A member that has fetched a whole checkpoint before, and did not install it, is not presumed to restore.
      return { id, index, fetch: { ...fetch, isComplete: fetch.isComplete && index >= fetch.earlierIndex } };
    });
  return {
    isMember: idsOf(membership.voters, membership.learners).includes(options.id),
    initialMembersNeeded: membership.voters.length,
    voters: idsOf(membership.voters),
    isQuorum: (ids) => quorums !== null && isQuorum(quorums.phase1, ids) && isQuorum(quorums.phase2, ids),
    silent:
      role === 'leader'
        ? peers.filter((peer) => peer.heardAt < silentSince).map((peer) => peer.id)
        : promises.filter(({ next }) => next !== null).map(({ id }) => id),
    behind: lagging
      .filter(({ fetch }) => fetch?.isComplete !== true)
      .map(({ id, index, fetch }) => {
        return { id, index, snapshotBytes: fetch?.offset ?? 0, needsSnapshot: index + 1 < state.log.firstIndex };
      }),
    restoring: lagging.flatMap(({ id, fetch }) => (fetch?.isComplete ? { id, index: fetch.snapshotIndex } : [])),
  };
}
