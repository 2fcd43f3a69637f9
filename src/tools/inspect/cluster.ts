/**
 * Combines the statuses of a cluster's members into the health view on the status page. Each member is `well`
 * (healthy), `behind` or `away` (unavailable), and the cluster gets a verdict: a severity level and a one-sentence
 * summary.
 */
import { tryOrUndefined } from '../../core/callback-results.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { MemberProblem } from '../../host/log/problems.ts';
import { resilience } from '../../quorum/analysis/availability.ts';
import { isQuorum } from '../../quorum/decide.ts';
import { isSystem, makeSystem, type QuorumSystem } from '../../quorum/system.ts';
import { describeCapacity, NEARLY_FULL, type Capacity } from '../../replication/state/capacity.ts';
import type { MemberEvent } from './events.ts';
import type { Verdict } from './part.ts';
import type { Json } from './to-json.ts';

/** The health of one member of a cluster. */
export interface MemberView {
  readonly id: NodeId;
  readonly address: string | null;
  readonly role: 'leader' | 'follower' | 'learner';
  /**
   * The member's health. `well`: the member works normally. `behind`: it is being sent a snapshot, or is a backup that
   * is not in sync. `away`: it does not answer, or cannot work.
   */
  readonly state: 'well' | 'behind' | 'away';
  /**
   * When the member became `away`, in ISO 8601: the earliest time that another member recorded.
   *
   * @defaultValue missing if the time is unknown or the member is not away
   */
  readonly awaySince?: string;
  /**
   * `true` if the member's real state is unknown, because no member that could report it has answered. The member is
   * then shown as `away`, but may be healthy.
   *
   * @defaultValue `false`
   */
  readonly isUnknown?: boolean;
  /**
   * The member's version of this library.
   *
   * @defaultValue missing if the member did not answer or is too old to report it
   */
  readonly version?: string;
  /** How many log entries the member lacks; `null` if unknown. */
  readonly lag: number | null;
  /** What is wrong with the member, and how to fix it; `null` if the member is healthy. */
  readonly problem: Pick<MemberProblem, 'message' | 'remedy'> | null;
  /**
   * The status of each of the member's parts, by name, as its `/status` returns them. The part for this cluster shows
   * how the member sees itself. `null` if the member did not answer or does not run `inspect`.
   */
  readonly parts: Json;
}

/** How much a store holds. */
export interface StoreView {
  readonly keys: number;
  /** The total size of all keys and values, in bytes. */
  readonly bytes: number;
  /** The size in bytes above which the store refuses writes; `null` if unknown. */
  readonly maxBytes: number | null;
}

/** The health of a cluster, as seen by one of its members. */
export interface ClusterView extends Verdict {
  /** The name under which the local member of this cluster was passed to `inspect`. */
  readonly part: string;
  /** How many more voters can fail while the cluster still makes progress. */
  readonly mayFail: number;
  readonly leader: NodeId | null;
  readonly members: readonly MemberView[];
  /**
   * The size of the store, as reported by the leader if it answers.
   *
   * @defaultValue missing if the cluster is not a store
   */
  readonly store?: StoreView;
  /** The last 20 events of each other member that answered. */
  readonly events?: readonly MemberEvent[];
}

/** The fields of a member's status that the cluster view uses. A remote member's status is untrusted input. */
export interface LogStatus {
  readonly id: NodeId;
  readonly leader: NodeId | null;
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly addresses: Readonly<Record<NodeId, string | null>>;
  readonly problems: readonly MemberProblem[];
  /** Whether a change of the voter set is in progress. */
  readonly isChanging: boolean;
  /** Primary-backup only, which needs no majority: the in-sync members, and how many of them may fail. */
  readonly inSync?: { readonly members: readonly NodeId[]; readonly mayFail: number };
  /** The quorum systems of both phases, for Multi-Paxos with custom quorums. Otherwise empty. */
  readonly quorums: readonly QuorumSystem[];
  /** Leader only: each peer's lag in entries, and whether it is receiving a snapshot. */
  readonly peers: ReadonlyMap<NodeId, { readonly lag: number; readonly getsSnapshot: boolean }>;
  readonly version: string | null;
  /** When this member lost contact with each unavailable peer, in milliseconds since the Unix epoch. */
  readonly awaySince: ReadonlyMap<NodeId, number>;
  readonly store: StoreView | null;
  readonly capacity?: readonly Capacity[];
  /** The status of all of the member's parts. */
  readonly parts: Json;
}

/** How many more voters may fail before the majority is lost. */
export function majorityFaultTolerance(healthy: number, voters: number): number {
  return Math.max(healthy - (Math.floor(voters / 2) + 1), 0);
}

/**
 * Builds the health view of a cluster from its members' statuses.
 *
 * @param ownStatus - the status of this member
 * @param others - the statuses of the peers that responded
 */
export function buildClusterView(part: string, ownStatus: LogStatus, others: readonly LogStatus[]): ClusterView {
  const all = [ownStatus, ...others];
  const observers = all.filter((status) => !isDetached(status));
  const leader = leaderOf(all);
  // Prefer the leader's view: it is in contact with every member, while a follower sees only the leader.
  const observer = observers.find(({ id }) => id === leader) ?? observers[0] ?? ownStatus;
  const ids = [...new Set([...Object.keys(observer.addresses), ...observer.voters, ...observer.learners])].sort();
  const members = ids.map((id) => buildMemberView(id, leader, observer, all));
  const healthy = members
    .filter(({ id, state }) => observer.voters.includes(id) && state === 'well')
    .map(({ id }) => id);
  // Use the local quorum settings: all members share them, and a peer's copy is not validated.
  const { quorums } = ownStatus;
  const mayFail =
    leader === null || observer.isChanging ? 0 : faultToleranceOf({ ...observer, quorums }, members, healthy);
  const store = observer.store ?? ownStatus.store;
  const verdict = isDetached(observer)
    ? detachedVerdict(ownStatus)
    : verdictOf({ all, leader, observer: { ...observer, quorums }, healthy, mayFail, members, store });
  const isNonMember = !isDetached(observer) && !ids.includes(ownStatus.id);
  return {
    part,
    leader,
    mayFail,
    members,
    ...(store && { store }),
    ...(isNonMember ? nonMemberVerdict(ownStatus, verdict) : verdict),
  };
}

function hasQuorum({ quorums, voters }: LogStatus, healthy: readonly NodeId[]): boolean {
  return quorums.length === 0
    ? 2 * healthy.length > voters.length
    : quorums.every((system) => isQuorum(system, healthy));
}

/** Restricts a quorum system to the healthy members, which must form a quorum. */
function restrictTo({ threshold, parts, weights }: QuorumSystem, healthy: readonly NodeId[]): QuorumSystem {
  const isRemaining = parts.map((part) => (isSystem(part) ? isQuorum(part, healthy) : healthy.includes(part)));
  const remaining = parts
    .filter((_, index) => isRemaining[index])
    .map((part) => (isSystem(part) ? restrictTo(part, healthy) : part));
  return makeSystem(
    threshold,
    remaining,
    weights.filter((_, index) => isRemaining[index]),
  );
}

function quorumFaultTolerance(system: QuorumSystem, healthy: readonly NodeId[]): number {
  // Report 0 if `resilience` throws, which it does for a quorum system that is too complex to analyse.
  return tryOrUndefined(() => (isQuorum(system, healthy) ? resilience(restrictTo(system, healthy)) : 0)) ?? 0;
}

function faultToleranceOf(
  { inSync, voters, quorums }: LogStatus,
  members: readonly MemberView[],
  healthy: readonly NodeId[],
): number {
  if (quorums.length > 0) return Math.min(...quorums.map((system) => quorumFaultTolerance(system, healthy)));
  if (inSync === undefined) return majorityFaultTolerance(healthy.length, voters.length);
  const missing = members.filter(({ id, state }) => inSync.members.includes(id) && state !== 'well');
  return Math.max(inSync.mayFail - missing.length, 0);
}

/**
 * Whether a node no longer monitors its peers, because it has failed or is not a member. Such a node reports no
 * problems about them even if they are down.
 */
export function isDetached({ id, problems }: Pick<LogStatus, 'id' | 'problems'>): boolean {
  return problems.some(({ member, reason }) => member === id && detachedReasons.includes(reason));
}

const detachedReasons: readonly string[] = ['not-a-member', 'failed', 'journal-lost'];

function detachedVerdict({ id, problems }: LogStatus): Verdict {
  const condition = problems.some(({ reason }) => reason === 'not-a-member') ? 'is not a member' : 'has failed';
  return {
    level: 'down',
    verdict: `${id} ${condition} and cannot see the cluster. Open the page of a running member.`,
  };
}

function nonMemberVerdict({ id }: LogStatus, { level, verdict }: Verdict): Verdict {
  return { level: level === 'well' ? 'warning' : level, verdict: `${id} is not a member. ${verdict}` };
}

/** The leader that most members follow; `null` if that node itself reports that it is not the leader. */
function leaderOf(all: readonly LogStatus[]): NodeId | null {
  const followerCounts = new Map<NodeId, number>();
  for (const { leader } of all.filter((status) => !isDetached(status)))
    if (leader !== null) followerCounts.set(leader, (followerCounts.get(leader) ?? 0) + 1);
  const [first] = [...followerCounts].sort(([, a], [, b]) => b - a);
  const leader = first?.[0] ?? null;
  const leaderStatus = all.find(({ id }) => id === leader);
  return leaderStatus === undefined || leaderStatus.leader === leader ? leader : null;
}

/** Problems that a member reports under its own id, but that affect the whole cluster. */
const clusterWideReasons: readonly string[] = ['no-majority', 'no-leader'];

/** Problems that do not stop a member from participating. */
const nonBlockingReasons: readonly string[] = ['clock-differs', 'version-differs', 'journal-reverted'];

/** Whether a problem keeps its member from taking part. */
export function isBlockingProblem({ reason, isRunning }: MemberProblem): boolean {
  return !isRunning && !clusterWideReasons.includes(reason) && !nonBlockingReasons.includes(reason);
}

function buildMemberView(
  id: NodeId,
  leader: NodeId | null,
  observer: LogStatus,
  all: readonly LogStatus[],
): MemberView {
  const ownStatus = all.find((status) => status.id === id);
  const peer = observer.peers.get(id);
  const problems = [...(ownStatus?.problems ?? []), ...observer.problems];
  const memberProblems = problems.filter(({ member, reason }) => member === id && !clusterWideReasons.includes(reason));
  const blockingProblem = memberProblems.find(isBlockingProblem);
  const isUnknown = blockingProblem === undefined && isDetached(observer);
  const since =
    blockingProblem === undefined ? Infinity : Math.min(...all.map(({ awaySince }) => awaySince.get(id) ?? Infinity));
  const problem = blockingProblem ?? memberProblems[0] ?? null;
  const isOutOfSync = observer.voters.includes(id) && observer.inSync?.members.includes(id) === false;
  const isStuck = memberProblems.some(({ reason }) => reason === 'not-answering');
  const isBehind = peer?.getsSnapshot === true || isOutOfSync || isStuck;
  return {
    id,
    address: observer.addresses[id] ?? null,
    role: id === leader ? 'leader' : observer.learners.includes(id) ? 'learner' : 'follower',
    state: blockingProblem !== undefined || isUnknown ? 'away' : isBehind ? 'behind' : 'well',
    ...(since < Infinity && { awaySince: new Date(since).toISOString() }),
    ...(isUnknown && { isUnknown }),
    ...(typeof ownStatus?.version === 'string' && { version: ownStatus.version }),
    lag: id === leader ? 0 : (peer?.lag ?? null),
    problem: problem && { message: problem.message, remedy: problem.remedy },
    parts: ownStatus?.parts ?? null,
  };
}

/** The inputs of a verdict. `observer` is the member whose view of the cluster is used, preferably the leader. */
interface VerdictInputs extends Pick<ClusterView, 'leader' | 'mayFail' | 'members'> {
  readonly observer: LogStatus;
  readonly all: readonly LogStatus[];
  readonly store: StoreView | null;
  /** The healthy voters. */
  readonly healthy: readonly NodeId[];
}

function verdictOf({ all, leader, observer, healthy, mayFail, members, store }: VerdictInputs): Verdict {
  const total = observer.voters.length;
  if (observer.inSync === undefined && !hasQuorum(observer, healthy)) {
    const are = healthy.length === 1 ? 'is' : 'are';
    return {
      level: 'down',
      verdict: `The cluster is down: only ${healthy.length} of ${total} voting members ${are} well.`,
    };
  }
  if (leader === null) return { level: 'down', verdict: 'The cluster is down: there is no leader.' };
  const tolerance = mayFail === 1 ? '1 more member may fail' : `${mayFail} more members may fail`;
  if (observer.isChanging)
    return { level: 'warning', verdict: 'The members are changing: do not stop any of them now.' };
  if (observer.problems.some(({ member, reason }) => member === observer.id && reason === 'unreachable'))
    return { level: 'warning', verdict: 'The cluster works without its store, but stops if a member fails.' };
  const unhealthy = members.filter(({ state }) => state !== 'well');
  if (unhealthy.length > 0) {
    const names = unhealthy.map(({ id }) => id).join(', ');
    const rest = mayFail === 0 ? 'but stops if one more fails' : `and ${tolerance}`;
    return { level: 'warning', verdict: `The cluster works without ${names}, ${rest}.` };
  }
  const used = store?.maxBytes ? store.bytes / store.maxBytes : 0;
  if (used >= NEARLY_FULL) {
    const percent = Math.min(Math.floor(used * 100), 100);
    return { level: 'warning', verdict: `The store is ${percent} % full: delete keys, or raise its limit.` };
  }
  const shortage = all.flatMap(({ capacity = [] }) => capacity).find(({ isNearlyFull }) => isNearlyFull);
  if (shortage !== undefined) return { level: 'warning', verdict: `${describeCapacity(shortage)}.` };
  if (all.some(({ problems }) => problems.some(({ reason }) => reason === 'journal-corrupt')))
    return { level: 'warning', verdict: 'The cluster works, but some records are damaged.' };
  if (members.some(({ problem }) => problem !== null))
    return { level: 'warning', verdict: 'The cluster works, but its members differ.' };
  if (total === 1) return { level: 'well', verdict: 'All is well, but there is only one voting member.' };
  if (mayFail === 0) return { level: 'well', verdict: 'All is well, but the cluster stops if one member fails.' };
  return { level: 'well', verdict: `All is well, and ${tolerance}.` };
}
