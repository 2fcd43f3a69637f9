/**
 * The per-peer state of a TCP or WebSocket transport, and the rules for choosing between two connections to the same
 * peer. An incarnation is an id that changes each time the peer restarts.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { PeerProblem, PeerStatus } from '../../core/transport.ts';
import type { Connection, LossCause } from './connection.ts';
import { Dialer } from './dialer.ts';
import { SAME_ID } from './problem.ts';

/**
 * How long the status keeps showing that two processes use the same node id. While both run, one of them dials
 * more often than this.
 */
const ID_CLASH_MS = 10_000;

/** The transport's state for one peer: at most one open connection, and any attempts to open one. */
export class Peer {
  readonly id: NodeId;
  /** The address to dial; `null` if only the peer dials. */
  address: string | null = null;
  /** Whether the address has changed since the peer connected. */
  hasNewAddress = false;
  /** Whether that change replaced an earlier address, so that a process at the new address is expected. */
  hasMoved = false;
  /** The open connection that carries messages. */
  connection: Connection | null = null;
  /** The connections that this side is dialing. */
  readonly dialer = new Dialer();
  /** Since when the peer has had its address without connecting; `null` once it has connected or a warning was given. */
  waitingSince: number | null = null;
  /** The features that the peer announced when it last connected; `null` if it never connected. */
  features: readonly string[] | null = null;
  /** The latest problem while the peer was disconnected. */
  problem: PeerProblem | null = null;
  /** When `problem` was recorded, in monotonic milliseconds. */
  problemAt = 0;
  /** The peer's latest refusal to admit this node, and when the refused attempt began, in monotonic milliseconds. */
  notAdmitted: { readonly error: Error; readonly startedAt: number } | null = null;
  /** The cause of the last disconnect, until a dial or a new connection shows whether the peer's process survived. */
  unconfirmedLoss: Exclude<LossCause, 'closed'> | null = null;
  /** The last incarnation that was refused because another was connected. */
  challenger: string | null = null;
  /** The incarnation that connected last, and the incarnation that it replaced. */
  #incarnation: string | null = null;
  #previousIncarnation: string | null = null;
  /** When two processes were last seen to share the id, in monotonic milliseconds. */
  #clashAt = Number.NEGATIVE_INFINITY;
  sent = 0;
  received = 0;
  dropped = 0;
  sentBytes = 0;
  receivedBytes = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /** Whether the peer is connected and not silent. */
  get isResponsive(): boolean {
    return this.connection !== null && !this.connection.isSilent;
  }

  /** Whether this incarnation is the process that connected last. */
  isSameProcess(incarnation: string): boolean {
    return incarnation === this.#incarnation;
  }

  /** Whether another process than this incarnation is connected and not silent, and the peer has not moved. */
  isHeldAgainst(incarnation: string): boolean {
    return this.isResponsive && !this.hasMoved && !this.isSameProcess(incarnation);
  }

  recordClash(now: number): void {
    this.#clashAt = now;
  }

  /**
   * Records the incarnation that connected. If a replaced incarnation returns, two processes share the id. Returns
   * whether such a clash has just begun.
   */
  recordIncarnation(incarnation: string, now: number): boolean {
    this.problem = null;
    if (incarnation === this.#incarnation) return false;
    const isNewClash = incarnation === this.#previousIncarnation && now - this.#clashAt >= ID_CLASH_MS;
    if (incarnation === this.#previousIncarnation) this.recordClash(now);
    this.#previousIncarnation = this.#incarnation;
    this.#incarnation = incarnation;
    return isNewClash;
  }

  /** @param now - monotonic milliseconds */
  status(now: number): PeerStatus {
    const problem = now - this.#clashAt < ID_CLASH_MS ? SAME_ID : this.problem;
    return {
      id: this.id,
      address: this.address,
      connected: this.connection !== null,
      ...(this.connection !== null && { encrypted: this.connection.isEncrypted }),
      ...(this.features !== null && { features: [...this.features] }),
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

/** One of two competing connections between the same pair of nodes. */
export interface CompetingConnection {
  /** The node that dialed the connection. */
  readonly dialer: NodeId;
  /** The peer's incarnation on this connection. */
  readonly incarnation: string;
}

/**
 * Whether to keep the open connection when the same peer opens another. If both nodes dialed simultaneously, both keep
 * the connection dialed by the smaller id. Otherwise the new connection wins: nodes do not dial connected peers, so the
 * old connection must be dead or the peer has restarted.
 *
 * @param ageMs - how long the current connection has been open
 * @param windowMs - the maximum age at which the dials count as simultaneous
 */
export function keepsCurrent(
  current: CompetingConnection,
  next: CompetingConnection,
  ageMs: number,
  windowMs: number,
): boolean {
  const isSimultaneous =
    current.dialer !== next.dialer && current.incarnation === next.incarnation && ageMs <= windowMs;
  return isSimultaneous && current.dialer < next.dialer;
}

/**
 * Decides what to do with an incoming connection while this node is dialing the same peer. Deciding before either is
 * open avoids a connection that is replaced right after its first use.
 *
 * - `wait`: the peer may already have accepted our connection, which wins because our id is smaller.
 * - `take`: the peer has the smaller id, or cannot have accepted our connection yet, so abandoning it is harmless.
 */
export function resolveDialRace(localId: NodeId, peer: NodeId, hasSentLastFrame: boolean): 'wait' | 'take' {
  return localId < peer && hasSentLastFrame ? 'wait' : 'take';
}
