/**
 * A client may know two addresses for a member: one from the user, and one that the cluster reports. Only one of them
 * may be reachable, for example behind port forwarding, so this file chooses between them.
 */
import type { Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { PeerProblem, PeerStatus, Transport } from '../../core/transport.ts';

/** The two addresses at which a member may be reachable, and which of them the transport is using. */
interface Addresses {
  /** The address that the user gave; `null` for none. */
  configured: string | null;
  /** The address that the members report. */
  learned: string;
  usesConfigured: boolean;
  /** The transport's address at the last check. If the transport now has a different address, the user has set it. */
  inUse: string | null | undefined;
  /** When the transport started to try the current address. */
  since: number;
  /** The problem that last caused a switch away from the user's address. */
  problem?: PeerProblem | undefined;
}

/** How long to try an address before switching if the transport reports a problem, in milliseconds. */
const MIN_TRY_MS = 250;
/** How long to try an address before switching if the transport reports no problem, in milliseconds. */
const MAX_TRY_MS = 5000;

/**
 * Passes the addresses that members report to the transport, but remembers the user's addresses, which may be forwarded
 * ports. While a member is unreachable, alternates between its two addresses.
 */
export class RouteAddresses {
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #members = new Map<NodeId, Addresses>();

  constructor(transport: Transport, clock: Clock) {
    this.#transport = transport;
    this.#clock = clock;
  }

  /** Records an address that a member has reported. @throws InvalidOptionError */
  learn(id: NodeId, learned: string): void {
    const entry = this.#members.getOrInsertComputed(id, () => ({
      configured: null,
      learned: '',
      usesConfigured: false,
      inUse: null,
      since: -Infinity,
    }));
    const peer = this.#refresh(id, entry);
    if (learned === entry.learned && typeof peer?.address === 'string') return;
    entry.learned = learned;
    if (entry.usesConfigured && typeof peer?.address === 'string') this.markUnreachable(id);
    else this.#use(id, entry, false);
  }

  /**
   * Handles a failure to reach a member. Switches to its other address if the current address was tried for long
   * enough.
   */
  markUnreachable(id: NodeId): void {
    const entry = this.#members.get(id);
    if (entry === undefined) return;
    const peer = this.#refresh(id, entry);
    if (peer?.connected !== false || entry.configured === null || entry.configured === entry.learned) return;
    if (this.#clock.now() - entry.since < (peer.problem === undefined ? MAX_TRY_MS : MIN_TRY_MS)) return;
    if (entry.usesConfigured) entry.problem = peer.problem;
    this.#use(id, entry, !entry.usesConfigured);
  }

  /** Why a member is unreachable, starting with the user's address. */
  problemsOf({ id, connected, problem }: PeerStatus): PeerProblem[] {
    const entry = connected ? undefined : this.#members.get(id);
    const userAddressProblem = entry?.usesConfigured === true && problem !== undefined ? undefined : entry?.problem;
    return [userAddressProblem, problem].filter((item) => item !== undefined);
  }

  /** Returns the peer's status, and records any address that this class did not set as the user's address. */
  #refresh(id: NodeId, entry: Addresses): PeerStatus | undefined {
    const peer = this.#peer(id);
    const address = peer?.address;
    if (typeof address === 'string' && address !== entry.inUse) {
      // On the first check, backdate the start, so that a problem with the user's address causes a switch at once.
      const since = entry.learned === '' ? this.#clock.now() - MIN_TRY_MS : this.#clock.now();
      Object.assign(entry, { configured: address, inUse: address, usesConfigured: true, since, problem: undefined });
    }
    return peer;
  }

  #use(id: NodeId, entry: Addresses, usesConfigured: boolean): void {
    entry.since = this.#clock.now();
    try {
      this.#transport.setAddress(id, usesConfigured ? entry.configured : entry.learned);
    } catch (error) {
      if (entry.configured === null) throw error;
      return; // The reported address is for another kind of transport, so keep the configured one.
    }
    entry.usesConfigured = usesConfigured;
    entry.inUse = this.#peer(id)?.address;
  }

  #peer(id: NodeId): PeerStatus | undefined {
    return this.#transport.status().peers.find((peer) => peer.id === id);
  }
}
