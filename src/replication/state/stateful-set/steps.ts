import { isQuorateError } from '../../../base/core/errors.js';
import type { LeaderLogNode } from '../../consensus/leader-log/node/node.js';
import type { Step } from './decisions.js';
import { addressOf, type PodSet } from './set.js';

/** What a pod needs of its node. Raft and Zab have it. */
export type PodNode = Pick<
  LeaderLogNode<unknown, string, never>,
  'status' | 'changeMembers' | 'read' | 'found' | 'steward'
>;

/** Makes the change of members that a step needs. After a welcome's, no decision depends on what a former volume has promised. */
export async function changeFor(step: Step, node: PodNode, set: PodSet, signal: AbortSignal): Promise<void> {
  const { type, id } = step;
  if (type === 'learner' || type === 'voter')
    return node.changeMembers({ type: 'add', member: { id, address: addressOf(set, id) }, role: type }, { signal });
  // Also for one that is not listed: this waits until the configuration without it is committed.
  await node.changeMembers({ type: 'remove', member: id }, { signal });
  // A leader that was replaced may list nobody of that name, while the present one does.
  if (type === 'welcome') await node.read({ signal });
}

/** What elections, restarts and operators cause. The next round decides again. */
const ROUTINE = 'not-leader proposal-lost transferring change-in-progress no-live-majority timeout closed node-failed';

/** Whether a step failed for a reason that the problems of the pods show, if it lasts. */
export function isRoutine(error: unknown): boolean {
  return isQuorateError(error) && ROUTINE.split(' ').includes(error.code);
}
