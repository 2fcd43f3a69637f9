import { isQuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { Transport } from '../../base/core/transport.js';
import type { Member } from './members.js';

/** What is known of one transport, which several groups may share. */
interface Shared {
  /** The groups whose members it is to reach. */
  readonly groups: Set<MemberAddresses>;
  /** The addresses that came from groups and not from the program, in the form in which the transport has them. */
  readonly given: Map<NodeId, string>;
}

const transports = new WeakMap<Transport, Shared>();

/** Tells a transport where the members of a group are, as they change. */
export class MemberAddresses {
  readonly #transport: Transport;
  readonly #shared: Shared;
  #members = new Set<NodeId>();

  constructor(transport: Transport) {
    this.#transport = transport;
    this.#shared = transports.get(transport) ?? { groups: new Set(), given: new Map() };
    transports.set(transport, this.#shared);
    this.#shared.groups.add(this);
  }

  /**
   * These are to be reached too, as far as their addresses are known. Members may be written down, for good, with an address that
   * this transport does not understand: they are not reached, and the node goes on with the others.
   */
  add(members: readonly Member[]): void {
    const before = this.#dialed();
    for (const { id, address } of members) {
      this.#members.add(id);
      if (id === this.#transport.id || address === null) continue;
      try {
        this.#transport.setAddress(id, address);
      } catch (error) {
        if (!isQuorateError(error, 'invalid-option')) throw error;
      }
    }
    const { given } = this.#shared;
    for (const [id, address] of this.#dialed()) if (address !== before.get(id)) given.set(id, address);
  }

  /**
   * Nobody but these can be a member any more. The others are dialled no longer, unless another group on the transport has
   * them, or the program gave their address. Connections stay, and they may dial themselves: they may have to hear of it
   * yet.
   */
  keep(ids: readonly NodeId[]): void {
    const former = this.#members;
    this.#members = new Set(ids);
    const { groups, given } = this.#shared;
    const dialed = this.#dialed();
    for (const id of former) {
      if ([...groups].some((group) => group.#members.has(id))) continue;
      const address = given.get(id);
      if (address !== undefined && address === dialed.get(id)) this.#transport.setAddress(id, null);
      given.delete(id);
    }
  }

  /** The node is over, and needs nobody to be reached. What it told stays until another group loses the member. */
  close(): void {
    this.#shared.groups.delete(this);
  }

  #dialed(): Map<NodeId, string> {
    const { peers } = this.#transport.status();
    return new Map(peers.flatMap(({ id, address }) => (typeof address === 'string' ? [[id, address]] : [])));
  }
}

/** One for all groups of a transport whose members never change, so that nodes that come and go leave nothing behind. */
const unchanging = new WeakMap<Transport, MemberAddresses>();

/** Tells a transport where members are that never change: see {@link MemberAddresses.add}. */
export function setAddresses(transport: Transport, members: readonly Member[]): void {
  const addresses = unchanging.get(transport) ?? new MemberAddresses(transport);
  unchanging.set(transport, addresses);
  addresses.add(members);
}
