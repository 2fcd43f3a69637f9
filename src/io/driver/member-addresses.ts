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

/** Keeps a transport's addresses up to date as the members of a group change. */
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
   * Gives the transport the known addresses of these members. An address that the transport cannot use is skipped, so
   * that the node keeps working with the other members.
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
   * Stops dialing all other members, unless another group on the transport has them or the program set their address.
   * Open connections stay, and removed members may still dial in, to learn of their removal.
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

  /** Call it when the node stops. Its addresses stay set until another group removes the member. */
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

/** Gives a transport the addresses of a fixed set of members: see {@link MemberAddresses.add}. */
export function setAddresses(transport: Transport, members: readonly Member[]): void {
  const addresses = unchanging.get(transport) ?? new MemberAddresses(transport);
  unchanging.set(transport, addresses);
  addresses.add(members);
}
