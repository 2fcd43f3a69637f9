import type { Clock } from '../../../base/core/clock.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { Report } from '../../../base/core/report.js';
import type { Transport } from '../../../base/core/transport.js';
import type { ClusterCalls } from '../cluster/calls.js';
import { every } from '../every.js';
import type { ReplicaNode } from '../replica.js';
import { untilDone } from './until-done.js';

/** How often the given addresses are set again, in milliseconds: each change of members brings back those of the log. */
const AGAIN_MS = 250;

/**
 * Uses the given addresses in the place of those in the log until the log has them, and has the cluster store that of this member.
 *
 * @returns what gives it up
 */
export function moveTo(
  addresses: Readonly<Record<NodeId, string>>,
  {
    node,
    transport,
    clusterStatus,
    changeMembers,
  }: ClusterCalls & { readonly node: ReplicaNode; readonly transport: Transport },
  { clock, report }: { readonly clock: Clock; readonly report: Report },
): { close(): Promise<void> } {
  const { [transport.id]: address, ...others } = addresses;
  const unstored = new Map(Object.entries(others));
  const use = async (): Promise<void> => {
    const { leader, addresses: stored } = node.status();
    for (const [id, given] of unstored) {
      if (leader !== null && stored[id] === given) unstored.delete(id);
      else if (Object.hasOwn(stored, id)) transport.setAddress(id, given);
    }
  };
  const stopUsing = every(clock, AGAIN_MS, use, 0);
  const store = async (signal: AbortSignal): Promise<void> => {
    const listed = (await clusterStatus({ signal })).members.find(({ id }) => id === transport.id);
    if (listed === undefined || listed.address === address) return;
    const member = { id: listed.id, address: address! };
    await changeMembers({ type: 'add', member, role: listed.voter ? 'voter' : 'learner' }, { signal });
  };
  const attempts = untilDone(clock, store, report);
  return { close: () => (stopUsing(), attempts.close()) };
}
