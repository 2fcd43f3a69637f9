/** Carries out the membership changes that the leader of a Kubernetes StatefulSet has decided on. */
import { isQuorateError } from '../../../core/errors.ts';
import type { LeaderLogNode } from '../../../raft/leader-log/node/node.ts';
import type { PodStep } from './decisions.ts';
import { addressOf, type PodSet } from './set.ts';

/**
 * The node methods that a pod uses. Raft and Zab nodes have them. `found` bootstraps a cluster, and `steward` holds the
 * node's membership manager.
 */
export type PodNode = Pick<
  LeaderLogNode<unknown, string, never>,
  'status' | 'changeMembers' | 'read' | 'found' | 'steward'
>;

/**
 * Makes the membership change for a step. A `welcome` step prepares for a pod with a blank volume: it removes any
 * member with that name, so that no decision depends on the votes of the pod's previous volume.
 */
export async function applyMembershipStep(
  step: PodStep,
  node: PodNode,
  set: PodSet,
  signal: AbortSignal,
): Promise<void> {
  const { type, id } = step;
  if (type === 'learner' || type === 'voter')
    return node.changeMembers({ type: 'add', member: { id, address: addressOf(set, id) }, role: type }, { signal });
  // Request the removal even if the member is not listed: the call waits until a configuration without it is committed.
  await node.changeMembers({ type: 'remove', member: id }, { signal });
  // Confirm leadership with a linearizable read. A deposed leader's member list is stale, so the old member might still
  // exist.
  if (type === 'welcome') await node.read({ signal });
}

/** Error codes that elections, restarts and operators normally cause. The next round retries. */
const ROUTINE_CODES =
  'not-leader proposal-lost transferring change-in-progress no-live-majority timeout closed node-failed';

/** Whether a step's failure needs no report. If its cause persists, it appears among the pod's problems. */
export function isExpectedError(error: unknown): boolean {
  return isQuorateError(error) && ROUTINE_CODES.split(' ').includes(error.code);
}
