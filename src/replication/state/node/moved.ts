/**
 * Handles a member whose configured addresses differ from the addresses stored in its log. Either the cluster has
 * moved, which the option `moved` declares, or the directory is a copy, whose member must not contact the original
 * cluster.
 */
import { lookup } from 'node:dns/promises';
import { formatAddress, parseAddress, type HostPort } from '../../../base/core/address.ts';
import type { Clock } from '../../../base/core/clock.ts';
import type { NodeId } from '../../../base/core/node-id.ts';
import { warn, type LogOptions, type Report } from '../../../base/core/report.ts';
import type { Transport } from '../../../base/core/transport.ts';
import type { AddressRedirect } from '../../../io/driver/member-addresses.ts';
import type { Member } from '../../../io/driver/members.ts';
import { seeRecoveryGuide } from '../../log/log-errors.ts';
import type { ClusterCalls } from '../cluster/calls.ts';
import { every } from '../every.ts';
import type { ReplicaNode } from '../replica.ts';
import { retryUntilDone } from './until-done.ts';

/** How often to check whether the log has the given addresses, in milliseconds. */
const CHECK_MS = 250;

/** The address options of a member. */
interface AddressOptions extends LogOptions {
  readonly id: NodeId;
  readonly members: Readonly<Record<NodeId, string>>;
  readonly listen?: HostPort;
}

/**
 * The address mapping for a member with the option `moved`: a configured address overrides the stored address until the
 * log has been updated.
 */
export function preferConfigured(pendingAddresses: ReadonlyMap<NodeId, string>): AddressRedirect {
  return (stored) => stored.map(({ id, address }) => ({ id, address: pendingAddresses.get(id) ?? address }));
}

/** Looks up the IP addresses of a host. */
type Resolve = (host: string) => Promise<readonly { readonly address: string }[]>;

/**
 * The address mapping for a member without the option `moved`. If the configured addresses all differ from those in the
 * log, the directory may be a copy. The mapping then hides the stored addresses, so that the copy never contacts the
 * original cluster.
 */
export function isolateFromOriginal(
  options: AddressOptions,
  transport: Pick<Transport, 'setAddress'>,
  resolve: Resolve = (host) => lookup(host, { all: true }),
): AddressRedirect {
  const configuredAddresses = new Map(Object.entries(options.members));
  // The original cluster's members, whose stored addresses must not be dialed. Determined at the first call.
  let original: readonly Member[] | undefined;
  // If the configured and the stored addresses resolve to the same servers, the directory is not a copy. It is then
  // safe to also dial the stored members that the option `members` does not list.
  const dialUnlistedMembers = async (stored: readonly Member[]): Promise<void> => {
    const unlisted = stored.filter(({ id }) => !configuredAddresses.has(id));
    if (unlisted.length === 0) return;
    for (const { id, address } of stored) {
      if (configuredAddresses.has(id) && !(await isSameServer(address, configuredAddresses.get(id), resolve))) return;
    }
    original = stored.filter(({ id }) => configuredAddresses.has(id));
    for (const { id, address } of unlisted) if (address !== null) transport.setAddress(id, address);
  };
  return (stored) => {
    if (original === undefined) {
      original = findOriginalMembers(options, stored);
      // If a DNS lookup fails, the unlisted members stay undialed. A warning about the addresses was already logged.
      dialUnlistedMembers(original).catch(() => {});
    }
    const originalMembers = original;
    return stored.map(({ id, address }) => {
      const isOriginal = originalMembers.some((member) => member.id === id && member.address === address);
      return { id, address: isOriginal ? (configuredAddresses.get(id) ?? null) : address };
    });
  };
}

/** Whether two addresses have the same port, and hosts that resolve to a common IP address. */
async function isSameServer(stored: unknown, configured: unknown, resolve: Resolve): Promise<boolean> {
  const storedAddress = parseAddress('members', stored);
  const configuredAddress = parseAddress('members', configured);
  if (storedAddress.port !== configuredAddress.port) return false;
  const ips = (await resolve(storedAddress.host)).map(({ address }) => address);
  return (await resolve(configuredAddress.host)).some(({ address }) => ips.includes(address));
}

/**
 * Returns the stored members if the options put the whole cluster at other addresses, or else an empty list. Warns if
 * no address matches.
 */
function findOriginalMembers(options: AddressOptions, stored: readonly Member[]): readonly Member[] {
  const { id, members, listen } = options;
  const ownAddress = stored.find((member) => member.id === id)?.address;
  if (!ownAddress || stored.length === 1 || stored.some((member) => member.address === members[member.id])) return [];
  // If `listen` differs from this member's entry in `members`, that list may just be stale: `changeMembers` may have
  // changed every address since. So do not treat the directory as a copy.
  const isListCurrent = listen === undefined || formatAddress(listen.host, listen.port) === members[id];
  const isIsolated = isListCurrent && stored.some((member) => member.id !== id && Object.hasOwn(members, member.id));
  const problem = `the log has ${id} at ${ownAddress}, but the option members has it at ${members[id]}`;
  const effect = isIsolated
    ? 'if those are other servers, it dials only the addresses in members'
    : 'it dials the addresses in the log';
  const remedy = `if the directory was moved or copied, list all members and set moved ${seeRecoveryGuide('new-addresses')}`;
  warn(options, 'invalid-option', `${problem}; ${effect}; ${remedy}`);
  return isIsolated ? stored : [];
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
