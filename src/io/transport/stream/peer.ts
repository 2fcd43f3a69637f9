import type { NodeId } from '../../../base/core/node-id.js';
import type { PeerProblem, PeerStatus } from '../../../base/core/transport.js';
import type { Connection } from './connection.js';
import type { Hello } from './hello.js';
import { SAME_ID } from './problem.js';

/** Two processes with one id replace each other's connection within this many milliseconds. */
const RIVALRY_MS = 10_000;

/** What the transport knows of one peer: one connection at most, and what is under way to make one. */
export class Peer {
  readonly id: NodeId;
  /** Where to dial it; `null` when only it dials. */
  address: string | null = null;
  /** Whether the address is another one since it was connected. */
  hasMoved = false;
  /** The connection that messages take. */
  connection: Connection | null = null;
  /** When it was last dialed, in monotonic milliseconds, and how long that took until it was connected; `null` when it never was. */
  dialedAt = 0;
  connectMs: number | null = null;
  /** Stops the dialing that is under way. */
  dialing: AbortController | null = null;
  /** The connection that this side is dialing and that is not open yet. */
  attempt: Connection | null = null;
  /** A connection that the peer dialed, and that waits for what becomes of `attempt`. */
  held: { readonly connection: Connection; readonly hello: Hello } | null = null;
  /** The features that it announced when it last connected; `null` if it never connected. */
  features: readonly string[] | null = null;
  /** What went wrong last while it was not connected. */
  problem: PeerProblem | null = null;
  /** The run that connected last, and the one that it took the place of. */
  #run: string | null = null;
  #formerRun: string | null = null;
  /** When a run came back whose place another one had taken, in monotonic milliseconds. */
  #rivalryAt = Number.NEGATIVE_INFINITY;
  sent = 0;
  received = 0;
  dropped = 0;
  sentBytes = 0;
  receivedBytes = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /** Whether it is connected, and says something when it is asked. */
  get isReached(): boolean {
    return this.connection !== null && !this.connection.isSilent;
  }

  /**
   * A run of the peer connected. One that was replaced by another, and is back, still runs beside it. Returns whether such
   * a clash has just begun.
   */
  connectedAs(run: string, now: number): boolean {
    this.problem = null;
    if (run === this.#run) return false;
    const isNewClash = run === this.#formerRun && now - this.#rivalryAt >= RIVALRY_MS;
    if (run === this.#formerRun) this.#rivalryAt = now;
    this.#formerRun = this.#run;
    this.#run = run;
    return isNewClash;
  }

  /** @param now - monotonic milliseconds */
  status(now: number): PeerStatus {
    const problem = now - this.#rivalryAt < RIVALRY_MS ? SAME_ID : this.problem;
    return {
      id: this.id,
      address: this.address,
      connected: this.connection !== null,
      ...(this.features !== null && { features: this.features }),
      ...(problem !== null && { problem }),
      sent: this.sent,
      received: this.received,
      dropped: this.dropped,
      sentBytes: this.sentBytes,
      receivedBytes: this.receivedBytes,
      queuedBytes: this.connection?.queuedBytes ?? 0,
    };
  }
}

/** One of two connections of the same pair of nodes. */
export interface Rival {
  /** The node that dialed it. */
  readonly dialer: NodeId;
  /** The run of the peer that is at its other end. */
  readonly incarnation: string;
}

/**
 * Whether an open connection stays when another one of the same peer comes. When both nodes dialed at once, both must
 * keep the same one: that which the node with the smaller id dialed. In all other cases the new one wins, because
 * nobody dials a peer that it is connected with: the old one is dead and nobody noticed yet, or its peer was started
 * anew.
 *
 * @param ageMs - how long the present connection has been open
 * @param windowMs - how old it may be for the two to have been dialed at once: the longest time a dial takes
 */
export function keepsPresent(present: Rival, next: Rival, ageMs: number, windowMs: number): boolean {
  const atOnce = present.dialer !== next.dialer && present.incarnation === next.incarnation && ageMs <= windowMs;
  return atOnce && present.dialer < next.dialer;
}

/**
 * What to do with a connection that a peer dialed while this side is dialing the peer. `wait`: the peer may have taken
 * on the connection of this side, which wins because this id is smaller. `take`: the peer has the smaller id; or this
 * side has not said yet all that the peer needs to take its connection on, and giving it up is harmless. Deciding so
 * before either is open spares both sides a connection that is replaced as soon as it is used.
 */
export function whileDialing(own: NodeId, peer: NodeId, offered: boolean): 'wait' | 'take' {
  return own < peer && offered ? 'wait' : 'take';
}
