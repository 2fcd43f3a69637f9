import type { Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { PeerProblem, PeerStatus, Transport } from '../../base/core/transport.js';

interface Addresses {
  /** The address that the user gave; `null` for none. */
  given: string | null;
  /** The address that the members report. */
  learned: string;
  usesGiven: boolean;
  /** The transport's address at the last check. If the transport now has a different address, the user has set it. */
  inUse: string | null | undefined;
  since: number;
  /** The problem that last caused a switch away from the user's address. */
  problem?: PeerProblem | undefined;
}

/**
 * How long to try an address before switching, in milliseconds: the minimum if the transport reports a problem,
 * otherwise the maximum.
 */
const LEAST_TURN_MS = 250;
const LONGEST_TURN_MS = 5000;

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
    const known = this.#members.get(id) ?? {
      given: null,
      learned: '',
      usesGiven: false,
      inUse: null,
      since: -Infinity,
    };
    this.#members.set(id, known);
    const peer = this.#look(id, known);
    if (learned === known.learned && typeof peer?.address === 'string') return;
    known.learned = learned;
    if (known.usesGiven && typeof peer?.address === 'string') this.missed(id);
    else this.#use(id, known, false);
  }

  /**
   * Handles a failure to reach a member. Switches to its other address if the current address was tried for long
   * enough.
   */
  missed(id: NodeId): void {
    const known = this.#members.get(id);
    if (known === undefined) return;
    const peer = this.#look(id, known);
    if (peer?.connected !== false || known.given === null || known.given === known.learned) return;
    if (this.#clock.now() - known.since < (peer.problem === undefined ? LONGEST_TURN_MS : LEAST_TURN_MS)) return;
    if (known.usesGiven) known.problem = peer.problem;
    this.#use(id, known, !known.usesGiven);
  }

  /** Why a member is unreachable, starting with the user's address. */
  problemsOf({ id, connected, problem }: PeerStatus): PeerProblem[] {
    const known = connected ? undefined : this.#members.get(id);
    const atGiven = known?.usesGiven === true && problem !== undefined ? undefined : known?.problem;
    return [atGiven, problem].filter((one) => one !== undefined);
  }

  /** Returns the peer's status, and records any address that this class did not set as the user's address. */
  #look(id: NodeId, known: Addresses): PeerStatus | undefined {
    const peer = this.#peer(id);
    const address = peer?.address;
    if (typeof address === 'string' && address !== known.inUse) {
      const since = known.learned === '' ? this.#clock.now() - LEAST_TURN_MS : this.#clock.now();
      Object.assign(known, { given: address, inUse: address, usesGiven: true, since, problem: undefined });
    }
    return peer;
  }

  #use(id: NodeId, known: Addresses, usesGiven: boolean): void {
    known.since = this.#clock.now();
    try {
      this.#transport.setAddress(id, usesGiven ? known.given : known.learned);
    } catch (error) {
      if (known.given === null) throw error;
      return; // the log has the addresses of another kind of transport
    }
    known.usesGiven = usesGiven;
    known.inUse = this.#peer(id)?.address;
  }

  #peer(id: NodeId): PeerStatus | undefined {
    return this.#transport.status().peers.find((peer) => peer.id === id);
  }
}
