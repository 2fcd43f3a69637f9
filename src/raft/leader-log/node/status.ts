import type { NodeId } from '../../../core/node-id.ts';
import type { HostStatus } from '../../../host/log/log-host.ts';
import type { ProtocolDiagnostics } from '../../../host/log/problems.ts';
import type { LogNodeStatus } from '../../../host/log/replicated-log.ts';
import { isQuorum } from '../../../quorum/decide.ts';
import { introductionsNeeded } from '../admission.ts';
import { isJoint, memberIdsIn, membersIn, quorumIn, voterIdsIn } from '../configuration.ts';
import { currentConfiguration, type PeerState, type LeaderLogState } from '../state.ts';
import { oversizedIndexOf } from '../too-large.ts';

/** The status of a node at the time of the call. Plain data, suitable for a status page or metrics. */
export interface LeaderLogStatus<Role extends string = string> extends LogNodeStatus {
  /** The role of this node. A failed or closed node is a `follower` that knows no leader. */
  readonly role: Role;
  readonly term: number;
  /** The last index that is durable here. */
  readonly storedIndex: number;
  /** Whether the cluster is in joint consensus, which needs majorities of both the old and the new voters. */
  readonly joint: boolean;
  /**
   * This node's membership in the current configuration: a voter, a learner (gets the log but does not vote), or not a
   * member.
   */
  readonly membership: 'voter' | 'learner' | 'none';
  /** The target of a leadership transfer in progress. */
  readonly transferringTo: NodeId | null;
  /** On leaders: the replication progress of each other member. */
  readonly peers: readonly FollowerStatus[];
  readonly queues: LeaderLogQueues;
}

/** The queue sizes of a node. Each queue has a limit in the options. */
export interface LeaderLogQueues {
  /** Pending proposals made on this node. */
  readonly proposals: number;
  /** Pending reads made on this node. */
  readonly reads: number;
  /** On leaders: bytes of entries that still wait to be committed, stored or applied; see `maxUncommittedBytes`. */
  readonly uncommittedBytes: number;
  /** Entries that the journal has not made durable yet. */
  readonly unstoredEntries: number;
  /** Entries that are committed and not applied yet. */
  readonly unappliedEntries: number;
  /** Bytes of the log in memory; see `logMemoryBytes`. */
  readonly logBytes: number;
}

/** What a leader knows about another member. */
export interface FollowerStatus {
  readonly id: NodeId;
  /** Whether the follower is a voter. */
  readonly voter: boolean;
  /** The highest index that the follower has stored durably. */
  readonly matchIndex: number;
  /** How many entries the follower lacks, as far as the leader knows. */
  readonly lag: number;
  /**
   * How the leader sends entries to the follower. `probe`: one append at a time. `replicate`: without waiting for
   * answers. `snapshot`: as a snapshot.
   */
  readonly flow: 'probe' | 'replicate' | 'snapshot';
  /** The number of appends in flight to the follower; see `maxInflightAppends`. */
  readonly inflightAppends: number;
  /** The bytes of entries in the appends in flight to the follower; see `maxInflightBytes`. */
  readonly inflightBytes: number;
  /** The bytes that the follower has received of a snapshot in transfer; `null` if none is being sent. */
  readonly snapshotBytes: number | null;
  /**
   * The index of an entry that is too large to send to this member, which therefore waits for a snapshot; `null` for
   * none.
   */
  readonly tooLargeIndex: number | null;
  /** Milliseconds since the member was last heard from, or since this node became leader if that is later. */
  readonly silentMs: number;
}

type MachineStatus = Omit<LeaderLogStatus, keyof HostStatus | 'queues'>;

/** The status fields that come from the machine's state. */
export function machineStatus(id: NodeId, state: LeaderLogState, now: number): MachineStatus {
  const configuration = currentConfiguration(state);
  const voters = voterIdsIn(configuration);
  const learners = configuration.learners.map((member) => member.id);
  return {
    id,
    role: state.role,
    term: state.currentTerm,
    leader: state.leader,
    members: configuration.voters.map((member) => member.id),
    learners,
    addresses: Object.fromEntries(membersIn(configuration).map((member) => [member.id, member.address])),
    joint: isJoint(configuration),
    membership: wasRemoved(state) ? 'none' : voters.includes(id) ? 'voter' : learners.includes(id) ? 'learner' : 'none',
    changing: state.change !== null,
    transferringTo: state.transfer?.to ?? null,
    commitIndex: state.commitIndex,
    lastIndex: state.log.lastIndex,
    storedIndex: state.storedIndex,
    snapshotIndex: state.log.snapshotIndex,
    peers: state.peers.map((peer) => peerStatus(peer, voters.includes(peer.id), state.log.lastIndex, now)),
    admitted: state.admitted,
  };
}

/**
 * The facts from the machine's state that explain why a node makes no progress. `initialMembersNeeded` is the number of
 * initial members that must have started before a new cluster can bootstrap.
 */
export function diagnosticsOf(id: NodeId, state: LeaderLogState, silentSince: number): ProtocolDiagnostics {
  const configuration = currentConfiguration(state);
  const voters = voterIdsIn(configuration);
  return {
    isMember: memberIdsIn(configuration).includes(id) && !wasRemoved(state),
    initialMembersNeeded: 1 + introductionsNeeded(voters.length),
    isQuorum: (ids) => isQuorum(quorumIn(configuration), ids),
    voters,
    silent: silentMembers(state, voters, silentSince),
    behind: state.peers
      .filter((peer) => peer.matchIndex < state.log.lastIndex && !isRestoring(peer))
      .map((peer) => ({
        id: peer.id,
        index: peer.matchIndex,
        snapshotBytes: peer.snapshot?.offset ?? 0,
        ...(peer.snapshot !== null && { needsSnapshot: true }),
      })),
    restoring: state.peers.filter(isRestoring).map((peer) => ({ id: peer.id, index: peer.snapshot!.index })),
  };
}

function isRestoring({ snapshot }: PeerState): boolean {
  return snapshot !== null && snapshot.offset === snapshot.size;
}

function silentMembers({ role, votes, peers }: LeaderLogState, voters: readonly NodeId[], since: number): NodeId[] {
  if (role === 'leader') return peers.filter((peer) => peer.heardAt < since).map((peer) => peer.id);
  return role === 'follower' ? [] : voters.filter((voter) => votes[voter] === undefined);
}

/**
 * Whether another member notified this server of a removal that is not in its own log. This is inferred from a stopped
 * election timer, since only such a notice stops the timer of an admitted follower.
 */
function wasRemoved({ role, admitted, timers }: LeaderLogState): boolean {
  return role === 'follower' && admitted && timers.election === Infinity;
}

function peerStatus(peer: PeerState, voter: boolean, lastIndex: number, now: number): FollowerStatus {
  const { id, matchIndex, flow, inflight, inflightBytes, snapshot, heardAt } = peer;
  return {
    id,
    voter,
    matchIndex,
    lag: lastIndex - matchIndex,
    flow,
    inflightAppends: inflight.length,
    inflightBytes: inflightBytes.reduce((sum, bytes) => sum + bytes, 0),
    snapshotBytes: snapshot?.offset ?? null,
    tooLargeIndex: oversizedIndexOf(peer) || null,
    silentMs: now - heardAt,
  };
}
