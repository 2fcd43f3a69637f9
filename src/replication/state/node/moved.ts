/**
 * Handles a member whose configured addresses differ from the addresses stored in its log. Either the cluster has
 * moved, which the option `moved` declares, or the directory is a copy, whose member must not contact the original
 * cluster.
 */
import type { Clock } from '../../../core/clock.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { Report } from '../../../core/report.ts';
import type { Transport } from '../../../core/transport.ts';
import type { AddressRedirect } from '../../../host/driver/member-addresses.ts';
import { seeRecoveryGuide } from '../../../host/log/log-errors.ts';
import { JournalError } from '../../../storage/file/errors.ts';
import type { ClusterCalls } from '../cluster/calls.ts';
import { every } from '../../../host/requests/every.ts';
import type { ReplicaNode } from '../replica.ts';
import { retryUntilDone } from '../../../host/cluster/until-done.ts';

/** How often to check whether the log has the given addresses, in milliseconds. */
const CHECK_MS = 250;

/** The address options of a member. */
interface AddressOptions {
  readonly id: NodeId;
  readonly members: Readonly<Record<NodeId, string>>;
  readonly directory: string;
}

/**
 * The address mapping for a member with the option `moved`: a configured address overrides the stored address until the
 * log has been updated.
 */
export function preferConfigured(pendingAddresses: ReadonlyMap<NodeId, string>): AddressRedirect {
  return (stored) => stored.map(({ id, address }) => ({ id, address: pendingAddresses.get(id) ?? address }));
}

/**
 * The address mapping for a member without the option `moved`: the stored addresses apply. Its first call, with the
 * members that the journal holds at the start, throws if `members` has none of their addresses. The directory may then
 * be a copy, which would join the original cluster.
 */
export function refuseCopy({ id, members, directory }: AddressOptions): AddressRedirect {
  let isChecked = false;
  return (stored) => {
    if (isChecked) return stored;
    isChecked = true;
    const ownAddress = stored.find((member) => member.id === id)?.address;
    if (!ownAddress || stored.length === 1 || stored.some((member) => member.address === members[member.id]))
      return stored;
    const problem = `the log in ${directory} has ${id} at ${ownAddress}, but the option members has it at ${members[id]}, and no other address matches`;
    const remedy = `If the directory was moved or copied, list all members and set moved (--moved); otherwise correct members ${seeRecoveryGuide('new-addresses')}`;
    throw new JournalError('journal-mismatch', `${problem}. ${remedy}`, { path: directory });
  };
}

/**
 * Asks the cluster to store the address of this member.
 *
 * @param pendingAddresses - the given addresses; each is deleted once the log has it
 * @returns a handle whose `close` stops the attempts
 */
export function storeNewAddress(
  pendingAddresses: Map<NodeId, string>,
  {
    node,
    transport,
    clusterStatus,
    changeMembers,
  }: ClusterCalls & { readonly node: ReplicaNode; readonly transport: Transport },
  { clock, report }: { readonly clock: Clock; readonly report: Report },
): { close(): Promise<void> } {
  const address = pendingAddresses.get(transport.id);
  const check = async (): Promise<void> => {
    const { leader, addresses: stored } = node.status();
    for (const [id, configured] of pendingAddresses)
      if (leader !== null && stored[id] === configured) pendingAddresses.delete(id);
  };
  const stopChecking = every(clock, CHECK_MS, check);
  const store = async (signal: AbortSignal): Promise<void> => {
    const listed = (await clusterStatus({ signal })).members.find(({ id }) => id === transport.id);
    if (listed === undefined || listed.address === address) return;
    const member = { id: listed.id, address: address! };
    await changeMembers({ type: 'add', member, role: listed.voter ? 'voter' : 'learner' }, { signal });
  };
  const attempts = retryUntilDone(clock, store, report);
  return { close: () => (stopChecking(), attempts.close()) };
}
