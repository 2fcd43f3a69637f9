/**
 * Passes the addresses of cluster members to a transport. Several groups (clusters) can share a transport, so an
 * address is removed only when no group needs it.
 */
import { isQuorateError } from '../../core/errors.ts';
import type { ListedMember } from '../../core/members.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { PeerStatus, Transport } from '../../core/transport.ts';
import type { Member } from './members.ts';
import { transportStateOf } from './transport-state.ts';

/** The state shared by all groups that use one transport. */
interface SharedState {
  /** The groups that use the transport. */
  readonly groups: Set<MemberAddresses>;
  /** The addresses set by groups rather than by the user, in the form that the transport reports. */
  readonly managedAddresses: Map<NodeId, string>;
}

declare module './transport-state.ts' {
  interface TransportState {
    memberAddresses?: SharedState;
    addressRedirect?: AddressRedirect;
    /** All groups with fixed members share this instance, so that opening and closing nodes leaks no memory. */
    fixedAddresses?: MemberAddresses;
  }
}

/**
 * Maps the member addresses stored in a log to the addresses to dial. A member with the address `null` is not dialed.
 */
export type AddressRedirect = (stored: readonly Member[]) => readonly Member[];

/**
 * Overrides the member addresses stored in the log, for all nodes on this transport. Call it before a node opens, or a
 * node whose log was copied from another cluster would dial that cluster's members.
 */
export function setRedirect(transport: Transport, redirect: AddressRedirect): void {
  transportStateOf(transport).addressRedirect = redirect;
}

/** Applies the transport's address overrides. The resulting addresses are dialed and advertised to clients. */
export function applyRedirect(transport: Transport, stored: readonly Member[]): readonly Member[] {
  return transportStateOf(transport).addressRedirect?.(stored) ?? stored;
}

/** Matches a name that is also an address: `host:port`, or a URL. */
export const looksLikeAddress = (name: NodeId): boolean => /:\d+$|:\/\//.test(name);

/** Keeps a transport's addresses up to date as the members of a group change. */
export class MemberAddresses {
  readonly #transport: Transport;
  readonly #shared: SharedState;
  #members = new Set<NodeId>();

  constructor(transport: Transport) {
    this.#transport = transport;
    this.#shared = transportStateOf(transport).memberAddresses ??= { groups: new Set(), managedAddresses: new Map() };
    this.#shared.groups.add(this);
  }

  /**
   * Gives the transport the known addresses of these members. An address that the transport cannot use is skipped, so
   * that the node keeps working with the other members.
   */
  add(members: readonly Member[]): void {
    const before = this.#peerAddresses();
    for (const { id, address } of applyRedirect(this.#transport, members)) {
      this.#members.add(id);
      if (id === this.#transport.id || address === null) continue;
      try {
        this.#transport.setAddress(id, address);
      } catch (error) {
        if (!isQuorateError(error, 'invalid-option')) throw error;
      }
    }
    const { managedAddresses } = this.#shared;
    for (const [id, address] of this.#peerAddresses())
      if (address !== before.get(id)) managedAddresses.set(id, address);
  }

  /**
   * Like `add`, with the rule for names: a member that is listed without an address is dialed at its name, if the name
   * is an address and the transport has no other.
   *
   * @internal
   */
  addListed(members: readonly ListedMember[], isAddress = looksLikeAddress): void {
    const known = this.#peerAddresses();
    this.add(members.map(({ id, address = !known.get(id) && isAddress(id) ? id : null }) => ({ id, address })));
  }

  /**
   * Stops dialing the members that are not in `ids`, unless another group on the transport includes them or the user
   * set their address. Open connections stay, and removed members may still dial in, to learn of their removal.
   */
  keep(ids: readonly NodeId[]): void {
    const former = this.#members;
    this.#members = new Set(ids);
    const { groups, managedAddresses } = this.#shared;
    const dialed = this.#peerAddresses();
    for (const id of former) {
      if ([...groups].some((group) => group.#members.has(id))) continue;
      const address = managedAddresses.get(id);
      if (address !== undefined && address === dialed.get(id)) this.#transport.setAddress(id, null);
      managedAddresses.delete(id);
    }
  }

  /** Call this when the node stops. A member's address stays set until another group removes that member. */
  close(): void {
    this.#shared.groups.delete(this);
  }

  #peerAddresses(): Map<NodeId, string> {
    const { peers } = this.#transport.status();
    return new Map(peers.flatMap(({ id, address }) => (typeof address === 'string' ? [[id, address]] : [])));
  }
}

function fixedAddressesOf(transport: Transport): MemberAddresses {
  return (transportStateOf(transport).fixedAddresses ??= new MemberAddresses(transport));
}

/** Gives a transport the addresses of a fixed set of members: see {@link MemberAddresses.add}. */
export function setAddresses(transport: Transport, members: readonly Member[]): void {
  fixedAddressesOf(transport).add(members);
}

/** Applies the rule of {@link MemberAddresses.addListed} to the names of initial members. */
export function dialNames(transport: Transport, names: readonly NodeId[]): void {
  const addresses = names.filter(looksLikeAddress).map((id) => ({ id }));
  if (addresses.length > 0) fixedAddressesOf(transport).addListed(addresses);
}

/**
 * Gives a transport the addresses in a client's record of servers, or of seeds. They stay set like the user's own.
 * The names in a list are not dialed, because they may only look like addresses, as `worker:1` does.
 *
 * @throws InvalidOptionError
 */
export function dialRecord(transport: Transport, members: readonly ListedMember[]): void {
  for (const { id, address = null } of members) if (address !== null) transport.setAddress(id, address);
}

/** Whether all names are addresses that the transport, if it is open, accepts, and it has no other for any of them. */
export function areAddresses(names: readonly NodeId[], transport: Transport | null): boolean {
  const hasOtherAddress = ({ id, address }: PeerStatus): boolean => names.includes(id) && (address || id) !== id;
  if (!names.every(looksLikeAddress)) return false;
  try {
    for (const name of names) transport?.setAddress(transport.id, name); // with its own id, this only validates
  } catch {
    return false;
  }
  return transport?.status().peers.some(hasOtherAddress) !== true;
}
