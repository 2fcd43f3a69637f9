import type { NodeId } from '../../../base/core/node-id.js';
import type { FollowerStatus } from '../../consensus/leader-log/node/status.js';
import type { ReplicatedLogStatus } from '../../log/replicated-log.js';
import { firstPods, hasMoved, isFounder, isMeantToVote, ordinalOf, type PodSet } from './set.js';
import { clusterOf, type Founding, type Volume } from './volume.js';

/* What the pods of a StatefulSet decide, as functions of what one of them knows. Decision 26 has the reasons. */

/** What another pod said last. */
export interface HeardPod {
  readonly id: NodeId;
  readonly volume: Volume;
  readonly leader: NodeId | null;
  /** Whether that was a moment ago. */
  readonly isUp: boolean;
}

/** What one pod knows of its set. */
export interface PodView {
  readonly set: PodSet;
  readonly id: NodeId;
  readonly volume: Volume;
  readonly others: readonly HeardPod[];
}

/**
 * The cluster that the first pod may begin: if every founder says that it is blank, and no pod has told of a cluster. A founder that says
 * nothing may have the data.
 */
export function newFounding({ set, id, volume, others }: PodView): Founding | null {
  if (ordinalOf(set, id) !== 0) return null;
  if ([volume, ...others.map((pod) => pod.volume)].some(({ founding }) => founding !== null)) return null;
  const volumes = firstPods(set, set.founders).map((founder) =>
    founder === id ? volume.id : others.find((pod) => pod.id === founder && pod.isUp)?.volume.id,
  );
  return volumes.every((one) => one !== undefined) ? volumes : null;
}

/** The cluster that was begun with this very volume, which therefore has forgotten nothing. */
export function ownFounding({ volume, others }: PodView): Founding | null {
  return others.find((pod) => pod.volume.founding?.includes(volume.id) === true)?.volume.founding ?? null;
}

/** Whether another pod has a blank volume that the cluster was not begun with: it is new, or has lost the one before. */
export function isNewcomer(founding: Founding, { volume }: HeardPod): boolean {
  return volume.founding === null && !founding.includes(volume.id);
}

/** Whether another pod has the log of another cluster. */
export function isStranger(founding: Founding, { volume }: Pick<HeardPod, 'volume'>): boolean {
  return volume.founding !== null && clusterOf(volume.founding) !== clusterOf(founding);
}

/** What the leader does about one pod. */
export type Step =
  /** Remove the member of that name, if there is one, and then let the blank volume take part. */
  | { readonly type: 'welcome'; readonly id: NodeId; readonly volume: string }
  | { readonly type: 'remove'; readonly id: NodeId }
  /** Add it, or change its role or address. */
  | { readonly type: 'learner' | 'voter'; readonly id: NodeId };

/** What the leader knows of another member. */
export type Follower = Pick<FollowerStatus, 'id' | 'voter' | 'flow' | 'lag' | 'silentMs'>;

/** A learner that lacks no more entries than a busy leader has under way is promoted; the log then waits for the rest. */
export const CAUGHT_UP_LAG = 4096;

/** What the leader has to do now: first what takes dead voters out of the quorum, and founders before others. */
export function nextSteps(view: PodView, followers: readonly Follower[]): Step[] {
  const { set, volume, others } = view;
  const { founding } = volume;
  if (founding === null) return [];
  const ids = new Set([...others, ...followers].map(({ id }) => id).filter((id) => ordinalOf(set, id) !== null));
  const steps = [...ids].flatMap((id) => {
    const pod = others.find((other) => other.id === id && other.isUp);
    const follower = followers.find((other) => other.id === id);
    if (pod !== undefined && isNewcomer(founding, pod)) return { type: 'welcome', id, volume: pod.volume.id } as const;
    if (follower !== undefined) return stepOfMember(set, follower) ?? [];
    const mayJoin = pod !== undefined && pod.volume.founding !== null && !isStranger(founding, pod);
    return mayJoin ? ({ type: 'learner', id } as const) : [];
  });
  return steps.sort(
    (a, b) => ORDER.indexOf(a.type) - ORDER.indexOf(b.type) || ordinalOf(set, a.id)! - ordinalOf(set, b.id)!,
  );
}

const ORDER: readonly Step['type'][] = ['remove', 'welcome', 'learner', 'voter'];

/** A silent founder stays: its name may be missing from DNS, or its restart slow. */
function stepOfMember(set: PodSet, { id, voter, flow, lag, silentMs }: Follower): Step | null {
  if (silentMs >= set.removeAfterMs) return isFounder(set, id) ? null : { type: 'remove', id };
  if (!isMeantToVote(set, id)) return voter ? { type: 'learner', id } : null;
  return !voter && flow === 'replicate' && lag <= CAUGHT_UP_LAG ? { type: 'voter', id } : null;
}

/**
 * The step that stores the new address of one pod. There is none while a member is not a pod, because only the old
 * addresses keep a clone from dialing that member.
 */
export function nextMove(
  set: PodSet,
  { addresses, members }: Pick<ReplicatedLogStatus, 'addresses' | 'members'>,
): Step | null {
  const stored = Object.entries(addresses).map(([id, address]) => ({ id, address }));
  if (stored.some(({ id }) => ordinalOf(set, id) === null)) return null;
  const id = stored.find((member) => hasMoved(set, member))?.id;
  return id === undefined ? null : { type: members.includes(id) ? 'voter' : 'learner', id };
}
