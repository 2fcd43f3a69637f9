import type { Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { PeerProblem, PeerStatus, Transport } from '../../base/core/transport.js';

interface Addresses {
  /** The address that the user gave; `null` for none. */
  given: string | null;
  /** The address that the members report. */
  learned: string;
  usesGiven: boolean;
  /** What the transport had when this last looked. Any other address is from the user. */
  inUse: string | null | undefined;
  since: number;
  /** Why the given one was last left. */
  problem?: PeerProblem | undefined;
}

/** How long an address is tried after its dial has failed, and while the transport does not say so, in milliseconds. */
const LEAST_TURN_MS = 250;
const LONGEST_TURN_MS = 5000;

/**
 * Gives a transport the addresses that members tell, and keeps those that the user gave: one may be a forwarded port. While a member is
 * not reached, the two take turns.
 */
export class RouteAddresses {
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #members = new Map<NodeId, Addresses>();

  constructor(transport: Transport, clock: Clock) {
    this.#transport = transport;
    this.#clock = clock;
  }

  /** A member has told where another one is. @throws InvalidOptionError */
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

  /** A member was not reached. */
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

  /** Treats an address that was not set here as the user's. */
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
