/**
 * Explains why a pod of a StatefulSet is not working. The founders are the cluster's initial members. A volume's
 * `founding` identifies its cluster, and is `null` while the volume is blank.
 */
import type { NodeId } from '../../../core/node-id.ts';
import type { PeerStatus } from '../../../core/transport.ts';
import { seeRecoveryGuide } from '../../../host/log/log-errors.ts';
import type { MemberProblem } from '../../../host/log/problems.ts';
import { isNewcomer, isFromOtherCluster, type PodView } from './decisions.ts';
import { firstPods, shouldVote } from './set.ts';

const GUIDE = '(see docs/guide/stateful-set.md)';
const AUTOMATIC_REMEDY = 'wait: the leader does this automatically';
const NO_LEADER_REMEDY = `wait for the other pods; if most volumes are lost, restore from one that is left ${seeRecoveryGuide('lost-majority')}`;
const NO_DNS_NAME_REMEDY = `wait until the pod runs and DNS has its name; its headless Service needs publishNotReadyAddresses: true ${GUIDE}`;
const NOT_UP_REMEDY = `a new cluster begins once all founders run; that needs podManagementPolicy: Parallel, and publishNotReadyAddresses: true on the headless Service ${GUIDE}`;

/** The status of a pod's node. */
export interface NodeView {
  readonly membership: 'voter' | 'learner' | 'none';
  readonly leader: NodeId | null;
  /** All members. */
  readonly members: readonly NodeId[];
  readonly peers: readonly Pick<PeerStatus, 'id' | 'problem'>[];
}

/** Whether a pod has the role that its ordinal gives it. */
export function hasRole({ set, id, volume }: PodView, membership: NodeView['membership']): boolean {
  if (volume.founding === null || membership === 'none') return false;
  return membership === 'voter' || !shouldVote(set, id);
}

/**
 * A pod's problems, with its own first. Adapts the node's problems, which recommend manual steps and know nothing about
 * volumes.
 */
export function podProblems(view: PodView, node: NodeView, nodeProblems: readonly MemberProblem[]): MemberProblem[] {
  const { founding: initialVolumes } = view.volume;
  if (initialVolumes === null) return blankVolumeProblems(view, node);
  const up = view.others.filter(({ isUp }) => isUp);
  const otherClusters = up
    .filter((pod) => isFromOtherCluster(initialVolumes, pod))
    .map(({ id }) => otherClusterProblem(view.id, id));
  const lostVolumes = up
    .filter((pod) => isNewcomer(initialVolumes, pod) && node.members.includes(pod.id))
    .map(({ id }) => lostVolumeProblem(id, node));
  const explainedMembers = [...otherClusters, ...lostVolumes].map(({ member }) => member);
  const rest = nodeProblems
    .filter(({ member, reason }) => reason !== 'not-a-member' && !explainedMembers.includes(member))
    .map((problem) => (problem.reason === 'unknown-host' ? { ...problem, remedy: NO_DNS_NAME_REMEDY } : problem));
  return [
    ...otherClusters,
    ...(hasRole(view, node.membership) ? [] : [joiningProblem(view, node)]),
    ...lostVolumes,
    ...rest,
  ];
}

/** Two pods have the logs of different clusters. */
export function otherClusterProblem(ownId: NodeId, member: NodeId): MemberProblem {
  const message = `${member} and ${ownId} have the logs of two clusters: the founders started a new cluster on empty volumes, or one of the two pods has lost its stateful-set.json`;
  const remedy = `keep a copy of the older volume, and restore from it or delete it ${GUIDE}`;
  return { member, reason: 'other-cluster', message, remedy };
}

function lostVolumeProblem(member: NodeId, { leader }: NodeView): MemberProblem {
  const message = `${member} has lost its volume, and must be removed and added again`;
  return { member, reason: 'journal-lost', message, remedy: leader === null ? NO_LEADER_REMEDY : AUTOMATIC_REMEDY };
}

function joiningProblem({ id, others }: PodView, { membership, leader }: NodeView): MemberProblem {
  const situation =
    membership === 'none' ? 'is not a member, and waits to be added' : 'is catching up, and waits to become a voter';
  const hasLeader = leader !== null || others.some((pod) => pod.isUp && pod.leader !== null);
  return {
    member: id,
    reason: 'not-a-member',
    message: `${id} ${situation}`,
    remedy: hasLeader ? AUTOMATIC_REMEDY : NO_LEADER_REMEDY,
  };
}

function blankVolumeProblems({ set, id, others }: PodView, { peers }: NodeView): MemberProblem[] {
  const missing = firstPods(set, set.initialMemberCount).filter(
    (founder) => founder !== id && !others.some((pod) => pod.id === founder && pod.isUp),
  );
  const unreachable = missing.map((member) =>
    unreachableProblem(member, peers.find((peer) => peer.id === member)?.problem),
  );
  const podWithData = others.find(({ volume }) => volume.founding !== null);
  if (podWithData === undefined && unreachable.length > 0) return unreachable;
  const message = `${id} has an empty volume, and waits`;
  if (podWithData === undefined)
    return [{ member: id, reason: 'no-leader', message: `${message} for the cluster to begin`, remedy: NOT_UP_REMEDY }];
  if (others.some((pod) => pod.isUp && pod.leader !== null))
    return [{ member: id, reason: 'not-a-member', message: `${message} to be added`, remedy: AUTOMATIC_REMEDY }];
  const explanation = `${message}: ${podWithData.id} has the log of a cluster that has no leader`;
  return [{ member: id, reason: 'no-majority', message: explanation, remedy: NO_LEADER_REMEDY }, ...unreachable];
}

/** The problem of an initial member that does not answer a pod with a blank volume. */
function unreachableProblem(member: NodeId, cause: PeerStatus['problem']): MemberProblem {
  const message = `the founder ${member} does not answer${cause === undefined ? '' : ` (${cause.message})`}`;
  const isDown = cause === undefined || ['unknown-host', 'not-listening', 'no-answer'].includes(cause.reason);
  return isDown ? { member, reason: 'never-up', message, remedy: NOT_UP_REMEDY } : { ...cause, member, message };
}
