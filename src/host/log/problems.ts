/** Diagnoses why a node or its cluster does not work, and words each problem with a remedy for the operator. */
import { isQuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { PeerProblemReason, PeerStatus, TransportStatus } from '../../core/transport.ts';
import type { Member } from '../driver/members.ts';
import { rejoinRemedy, seeRecoveryGuide } from './log-errors.ts';

/**
 * The reason why this node or another member of a replicated log does not work. One of the transport's reasons, see
 * {@link PeerProblemReason}, or one of these:
 *
 * - `never-up`: the member has never been up since the cluster was bootstrapped;
 * - `no-address`, `invalid-address`: the member's address is unknown, or the transport cannot use it;
 * - `not-answering`: the transport reaches the member, and its node does not answer. Or it answers heartbeats, but has
 *   accepted no entry or snapshot chunk that it lacks for five election timeouts, and at least 5 seconds (up to six
 *   times as long if it has recently missed heartbeats). Or its snapshot transfer keeps starting over;
 * - `no-majority`: too few members are reachable to decide anything;
 * - `no-leader`: enough members are reachable, but none of them is the leader yet;
 * - `not-a-member`: this node was removed, or waits to be added;
 * - `journal-lost`: the other members remember a different journal for this node;
 * - `journal-reverted`: the member came back with fewer entries than it had confirmed to this node, and has not caught
 *   up yet;
 * - `journal-corrupt`: records of a stream are damaged or missing on this node, and no other member has sent them;
 * - `disk-stalled`: the disk of this node finishes no write;
 * - `clock-differs`: the member's wall clock differs from this node's by more than a second; only members of a
 *   replicated state check this;
 * - `version-differs`: the member's program cannot use the data of a replicated state, or a migration has failed;
 * - `failed`: this node has stopped for another reason.
 */
export type MemberProblemReason =
  | PeerProblemReason
  | 'never-up'
  | 'no-address'
  | 'invalid-address'
  | 'not-answering'
  | 'no-majority'
  | 'no-leader'
  | 'not-a-member'
  | 'journal-lost'
  | 'journal-reverted'
  | 'journal-corrupt'
  | 'disk-stalled'
  | 'clock-differs'
  | 'version-differs'
  | 'failed';

/**
 * A problem that keeps a member or the whole cluster from working. Plain data. The strings are human-readable; programs
 * should check `reason`.
 */
export interface MemberProblem {
  /** The affected member. For a problem of the whole cluster, the id of this node. */
  readonly member: NodeId;
  readonly reason: MemberProblemReason;
  /** What is wrong. */
  readonly message: string;
  /** How to fix the problem. */
  readonly remedy: string;
  /**
   * Set if the member is running although `reason` suggests otherwise: it makes no progress, or it drops some packets.
   */
  readonly isRunning?: boolean;
}

/** The fields of a machine's state that describe the leader and the admission of members. Common to all protocols. */
export interface AdmissionState {
  readonly leader: NodeId | null;
  /** Whether this node takes part in the protocol. */
  readonly admitted: boolean;
  /** Whether enough other members know this node's journal identity. Until then, the cluster is bootstrapping. */
  readonly introduced: boolean;
  /** The members that have replied since this node started and announced its journal identity. */
  readonly introductions: Readonly<Record<NodeId, boolean>>;
  /** The journal identities of the other members, by id. */
  readonly acquaintances: Readonly<Record<NodeId, string>>;
}

/** A follower, and the last index that it has confirmed. */
export interface FollowerPosition {
  readonly id: NodeId;
  readonly index: number;
  /** The bytes that the follower has received of a snapshot in transfer. */
  readonly snapshotBytes: number;
  readonly needsSnapshot?: boolean;
}

/** A follower that responds but does not catch up. */
export interface StuckFollower extends FollowerPosition {
  /** What the leader has observed besides the lack of progress, if anything. */
  readonly evidence?: 'restarts' | 'large-messages' | 'lost-heartbeats';
  /** Set if the follower has needed several snapshots in a row, because the log grows faster than it catches up. */
  readonly isOutpaced?: boolean;
}

/** The facts about a node and its peers from which {@link findProblems} diagnoses problems. */
export interface NodeDiagnostics {
  readonly id: NodeId;
  readonly state: AdmissionState;
  readonly members: readonly Member[];
  /** Whether this node is a member, as far as it knows. */
  readonly isMember: boolean;
  /** How many initial members must have started before a new cluster can bootstrap. */
  readonly initialMembersNeeded: number;
  /** Whether these members are enough to elect a leader and to decide. */
  readonly isQuorum: (ids: readonly NodeId[]) => boolean;
  /** The members that vote. */
  readonly voters: readonly NodeId[];
  /** Members that have not answered a request from the leader, or from this node as a candidate. */
  readonly silent: readonly NodeId[];
  /** On a leader: the followers that lack entries, except for those in `restoring`. */
  readonly behind?: readonly FollowerPosition[];
  /** On a leader: the followers that have received a whole snapshot, with its index. Restoring may take any time. */
  readonly restoring?: readonly Pick<FollowerPosition, 'id' | 'index'>[];
  /** The lagging followers that respond, but have made no progress for a long time. */
  readonly stuck?: readonly StuckFollower[];
  /**
   * The problems of the whole cluster, for protocols that do not work by majority. If set, they replace the result of
   * the majority check.
   */
  readonly clusterProblems?: readonly MemberProblem[];
  /** How long the disk has completed no write, in milliseconds, if it counts as stalled; else 0. */
  readonly diskSilentMs: number;
  readonly transport: TransportStatus;
}

/** The part of a {@link NodeDiagnostics} that the protocol provides. */
export type ProtocolDiagnostics = Pick<
  NodeDiagnostics,
  'isMember' | 'initialMembersNeeded' | 'isQuorum' | 'voters' | 'silent' | 'behind' | 'restoring' | 'clusterProblems'
>;

/** The problems of this node and of the whole cluster, then those of other members. Empty when all is well. */
export function findProblems(diagnostics: NodeDiagnostics): MemberProblem[] {
  const { id, members, isMember, diskSilentMs } = diagnostics;
  if (!isMember) return [notAMemberProblem(id, members), ...packetProblems(diagnostics)];
  const problems: MemberProblem[] = [];
  if (diskSilentMs > 0) {
    const message = `the disk of ${id} has finished no write for ${Math.round(diskSilentMs)} ms`;
    const remedy = `make room on it, or replace it ${seeRecoveryGuide('full-disk')}`;
    problems.push({ member: id, reason: 'disk-stalled', message, remedy });
  }
  const others = members.filter((member) => member.id !== id);
  const reachable = others.filter((member) => peerOf(diagnostics, member.id)?.connected === true);
  const cluster =
    diagnostics.clusterProblems ??
    [clusterProblem(diagnostics, [id, ...reachable.map((member) => member.id)]) ?? []].flat();
  return [
    ...problems,
    ...cluster,
    ...packetProblems(diagnostics),
    ...others.flatMap((member) => memberProblem(diagnostics, member) ?? []),
  ];
}

/** The reasons why this node drops packets. Packets from another cluster are reported only while there is no leader. */
function packetProblems({ id, state, transport }: NodeDiagnostics): MemberProblem[] {
  return (transport.problems ?? [])
    .filter(({ reason }) => reason !== 'other-cluster' || state.leader === null)
    .map((problem) => ({ member: id, ...problem, isRunning: true }));
}

function notAMemberProblem(id: NodeId, members: readonly Member[]): MemberProblem {
  const detail = members.length === 0 ? `${id} knows no members and waits to be added` : `${id} is not a member`;
  const add = `add it with changeMembers, or with "quorate cluster add ${id}=HOST:PORT"`;
  const remedy =
    members.length === 0
      ? `${add}; the members of a new cluster need the option members`
      : `if it is new, ${add}; if it was removed and should return, ${rejoinRemedy('lost-disk')}`;
  return { member: id, reason: 'not-a-member', message: detail, remedy };
}

function clusterProblem(diagnostics: NodeDiagnostics, reachable: readonly NodeId[]): MemberProblem | null {
  const { id, state, members, isQuorum } = diagnostics;
  if (!state.admitted) return null; // Still bootstrapping: the missing members are reported individually.
  if (isFollowing(diagnostics)) return null;
  if (!isQuorum(reachable)) {
    const message = `${id} reaches ${reachable.length} of ${members.length} members, too few to decide anything`;
    const remedy = `start or repair the members that it cannot reach ${seeRecoveryGuide('lost-majority')}`;
    return { member: id, reason: 'no-majority', message, remedy };
  }
  if (state.leader !== null) return null;
  const remedy = 'an election takes a few seconds; if it lasts, look at the status of the other members';
  return { member: id, reason: 'no-leader', message: 'there is no leader', remedy };
}

/**
 * Whether this node follows a known leader. If so, missing connections to other members are not reported: a follower
 * needs only the leader, and some transports list only the peers that they receive messages from.
 */
function isFollowing({ id, state }: NodeDiagnostics): boolean {
  return state.leader !== null && state.leader !== id;
}

function memberProblem(diagnostics: NodeDiagnostics, { id, address }: Member): MemberProblem | null {
  const { introduced, introductions, acquaintances } = diagnostics.state;
  const hasAnswered = introductions[id] !== undefined;
  const peer = peerOf(diagnostics, id);
  if (peer?.connected === true) {
    return connectedProblem(diagnostics, peer, introduced ? diagnostics.silent.includes(id) : !hasAnswered);
  }
  if (peer?.problem === undefined && isFollowing(diagnostics)) return null;
  const cause = peer?.problem ?? addressProblem(diagnostics, address, peer);
  const isDown = cause === null || cause.reason === 'not-listening' || cause.reason === 'unreachable';
  if (isDown && !introduced && !hasAnswered && acquaintances[id] === undefined) {
    const message = `${id} has never been up${cause === null ? '' : ` (${cause.message})`}`;
    return { member: id, reason: 'never-up', message, remedy: bootstrapRemedy(diagnostics) };
  }
  if (cause !== null) return { member: id, ...cause, message: `${id} cannot be reached: ${cause.message}` };
  return { member: id, reason: 'unreachable', message: `${id} is not connected`, remedy: 'check that it runs' };
}

function connectedProblem(
  { stuck, transport }: NodeDiagnostics,
  { id: member, problem }: PeerStatus,
  isSilent: boolean,
): MemberProblem | null {
  if (problem !== undefined) return { member, ...problem, message: `${member}: ${problem.message}` };
  if (!isSilent) {
    const position = stuck?.find(({ id }) => id === member);
    return position === undefined ? null : stuckProblem(position);
  }
  const dropped = transport.problems?.[0];
  if (dropped !== undefined) {
    const cause =
      dropped.reason === 'other-cluster' ? 'it is down, or in another cluster' : 'its packets may be the dropped ones';
    return { member, reason: 'not-answering', message: `${member} is not heard (${cause})`, remedy: dropped.remedy };
  }
  const message = `${member} is connected, but its node does not answer`;
  const remedy =
    'look at its status: it may not be open yet, have failed, not count this node as a member, or have another option group or another protocol';
  return { member, reason: 'not-answering', message, remedy };
}

const STALL_REMEDIES = {
  restarts: 'its snapshot transfer keeps starting over: look at the errors and the free disk space of that member',
  'large-messages':
    'it has acknowledged none of the large messages: if they are lost on the way, set maxMessageBytes of the transport below their limit; else look at the status and the disk of that member',
  'lost-heartbeats': 'it also misses heartbeats: check the network to that member for packet loss, and its load',
  none: 'look at the status and the disk of that member',
};

/** The problem of a follower that responds but makes no progress. */
export function stuckProblem({ id, index, snapshotBytes, isOutpaced, evidence }: StuckFollower): MemberProblem {
  if (isOutpaced === true) {
    const message = `${id} cannot catch up: the leader compacts its log faster than ${id} can receive it`;
    const remedy = 'raise snapshotEveryBytes and maxTrailingEntries, write less for a while, or give it more bandwidth';
    return { member: id, reason: 'not-answering', message, remedy, isRunning: true };
  }
  const position = snapshotBytes > 0 ? `byte ${snapshotBytes} of a snapshot` : `entry ${index}`;
  const message = `${id} answers heartbeats, but does not advance beyond ${position}`;
  return { member: id, reason: 'not-answering', message, remedy: STALL_REMEDIES[evidence ?? 'none'], isRunning: true };
}

/** The problem with a member's address, if the transport has no usable address to dial. */
function addressProblem(
  { id, transport }: NodeDiagnostics,
  address: string | null,
  peer: PeerStatus | undefined,
): Omit<MemberProblem, 'member'> | null {
  const isReachedById = transport.address === id; // like the in-memory transport, which has no addresses
  if (isReachedById || typeof peer?.address === 'string') return null;
  if (address !== null) {
    const message = `this transport cannot use its address, ${JSON.stringify(address)}`;
    const remedy = `give it another address with changeMembers ${seeRecoveryGuide('new-addresses')}`;
    return { reason: 'invalid-address', message, remedy };
  }
  const remedy = 'set its address in the option members or with setAddress, or have the member connect';
  return { reason: 'no-address', message: 'no address is known for it here, and it has not connected', remedy };
}

function bootstrapRemedy({ state, members, initialMembersNeeded }: NodeDiagnostics): string {
  if (state.admitted) return 'start it';
  const requiredMembers =
    initialMembersNeeded === members.length
      ? 'all its members'
      : `${initialMembersNeeded} of its ${members.length} members`;
  return `a new cluster begins once ${requiredMembers} were up once, or with newCluster: true`;
}

function peerOf({ transport }: NodeDiagnostics, id: NodeId): PeerStatus | undefined {
  return transport.peers.find((peer) => peer.id === id);
}

/** The problem that describes why a node has failed. */
export function failureProblem(member: NodeId, { message, cause }: Error): MemberProblem {
  if (isQuorateError(cause, 'journal-diverged')) {
    return { member, reason: 'failed', message, remedy: rejoinRemedy('old-copy') };
  }
  if (isQuorateError(cause, 'journal-full')) {
    const remedy = `make room on the disk, then restart this server ${seeRecoveryGuide('full-disk')}`;
    return { member, reason: 'failed', message, remedy };
  }
  if (!isQuorateError(cause, 'journal-lost')) {
    return { member, reason: 'failed', message, remedy: 'fix the cause, then restart this server' };
  }
  const detail = `the other members remember a different journal for ${member}`;
  const remedy = `give it its own journal back, or ${rejoinRemedy('lost-disk')}; if two processes run as ${member}, stop one`;
  return { member, reason: 'journal-lost', message: detail, remedy };
}
