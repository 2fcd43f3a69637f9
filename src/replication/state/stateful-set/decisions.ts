import type { NodeId } from '../../../core/node-id.ts';
import type { ReplicatedLogStatus } from '../../../host/log/replicated-log.ts';
import type { FollowerStatus } from '../../../raft/leader-log/node/status.ts';
import { firstPods, hasMoved, isInitialMember, shouldVote, ordinalOf, type PodSet } from './set.ts';
import { clusterOf, type InitialVolumes, type Volume } from './volume.ts';

/*
 * Decides when a pod of a Kubernetes StatefulSet bootstraps a cluster, and which membership changes the leader makes as
 * pods come and go. These are pure functions of the pod's view. See docs/decisions/0026 for the reasons. A volume's
 * `founding` lists the volume ids with which its cluster was bootstrapped, and is `null` while the volume is blank.
 */

/** The status that another pod last reported. */
export interface PeerPod {
  readonly id: NodeId;
  readonly volume: Volume;
  readonly leader: NodeId | null;
  /** Whether that report is recent. */
  readonly isUp: boolean;
}

/** One pod's view of its StatefulSet. */
export interface PodView {
  readonly set: PodSet;
  readonly id: NodeId;
  readonly volume: Volume;
  readonly others: readonly PeerPod[];
}

/**
 * Returns the initial volumes if this is pod 0 and it may bootstrap a cluster: all initial members report blank
 * volumes, and no pod has reported a cluster. A silent initial member blocks this, since it may have data.
 */
export function planBootstrap({ set, id, volume, others }: PodView): InitialVolumes | null {
  if (ordinalOf(set, id) !== 0) return null;
  if ([volume, ...others.map((pod) => pod.volume)].some(({ founding: initialVolumes }) => initialVolumes !== null))
    return null;
  const volumes = firstPods(set, set.initialMemberCount).map((member) =>
    member === id ? volume.id : others.find((pod) => pod.id === member && pod.isUp)?.volume.id,
  );
  return volumes.every((volumeId) => volumeId !== undefined) ? volumes : null;
}

/**
 * Checks whether another pod reports a cluster that has this pod's current volume among its initial volumes, and
 * returns those volumes. If so, this pod has lost no data, and may start as an initial member.
 */
export function findOwnBootstrap({ volume, others }: PodView): InitialVolumes | null {
  return others.find((pod) => pod.volume.founding?.includes(volume.id) === true)?.volume.founding ?? null;
}

/**
 * Whether another pod has a blank volume that was not part of the bootstrap: the pod is new, or has lost its volume.
 */
export function isNewcomer(initialVolumes: InitialVolumes, { volume }: PeerPod): boolean {
  return volume.founding === null && !initialVolumes.includes(volume.id);
}

/** Whether another pod has the log of another cluster. */
export function isFromOtherCluster(initialVolumes: InitialVolumes, { volume }: Pick<PeerPod, 'volume'>): boolean {
  return volume.founding !== null && clusterOf(volume.founding) !== clusterOf(initialVolumes);
}

/** A membership change that the leader makes for one pod. */
export type PodStep =
  /** Remove any member with that name, then admit the blank volume. */
  | { readonly type: 'welcome'; readonly id: NodeId; readonly volume: string }
  | { readonly type: 'remove'; readonly id: NodeId }
  /** Add the pod, or change its role or address. */
  | { readonly type: 'learner' | 'voter'; readonly id: NodeId };

/** The leader's view of another member. */
export type Follower = Pick<FollowerStatus, 'id' | 'voter' | 'flow' | 'lag' | 'silentMs'>;

/**
 * A learner is promoted when it lags by no more entries than a busy leader has in flight. The log then waits for it to
 * finish catching up.
 */
export const CAUGHT_UP_LAG = 4096;

/**
 * The leader's pending steps: first those that remove dead voters from the quorum, and initial members before other
 * pods.
 */
export function nextSteps(view: PodView, followers: readonly Follower[]): PodStep[] {
  const { set, volume, others } = view;
  const { founding: initialVolumes } = volume;
  if (initialVolumes === null) return [];
  const ids = new Set([...others, ...followers].map(({ id }) => id).filter((id) => ordinalOf(set, id) !== null));
  const steps = [...ids].flatMap((id) => {
    const pod = others.find((other) => other.id === id && other.isUp);
    const follower = followers.find((other) => other.id === id);
    if (pod !== undefined && isNewcomer(initialVolumes, pod))
      return { type: 'welcome', id, volume: pod.volume.id } as const;
    if (follower !== undefined) return stepOfMember(set, follower) ?? [];
    const mayJoin = pod !== undefined && pod.volume.founding !== null && !isFromOtherCluster(initialVolumes, pod);
    return mayJoin ? ({ type: 'learner', id } as const) : [];
  });
  return steps.sort(
    (a, b) => STEP_ORDER.indexOf(a.type) - STEP_ORDER.indexOf(b.type) || ordinalOf(set, a.id)! - ordinalOf(set, b.id)!,
  );
}

const STEP_ORDER: readonly PodStep['type'][] = ['remove', 'welcome', 'learner', 'voter'];

/**
 * Decides whether to remove, demote or promote an existing member; `null` for no change. A silent initial member is
 * never removed: its name may be missing from DNS, or its restart may be slow.
 */
function stepOfMember(set: PodSet, { id, voter, flow, lag, silentMs }: Follower): PodStep | null {
  if (silentMs >= set.removeAfterMs) return isInitialMember(set, id) ? null : { type: 'remove', id };
  if (!shouldVote(set, id)) return voter ? { type: 'learner', id } : null;
  return !voter && flow === 'replicate' && lag <= CAUGHT_UP_LAG ? { type: 'voter', id } : null;
}

/**
 * Returns the step that updates one pod's outdated address in the log, if any.
 *
 * No address is updated while the cluster has a member outside the StatefulSet. The pods may be running on cloned
 * volumes, and that member would then belong to the original cluster. Only the outdated addresses keep the pods from
 * dialing it: see `withinDomain`.
 */
export function nextMove(
  set: PodSet,
  { addresses, members }: Pick<ReplicatedLogStatus, 'addresses' | 'members'>,
): PodStep | null {
  const stored = Object.entries(addresses).map(([id, address]) => ({ id, address }));
  if (stored.some(({ id }) => ordinalOf(set, id) === null)) return null;
  const id = stored.find((member) => hasMoved(set, member))?.id;
  return id === undefined ? null : { type: members.includes(id) ? 'voter' : 'learner', id };
}
