/** Records a leader's traffic with each follower, as evidence for why a follower makes no progress. */
import type { NodeId } from '../../core/node-id.ts';

/** A link is reliable if the follower answers at least this share of the heartbeats between two checks. */
const RELIABLE_SHARE = 0.75;

/** Entries or a snapshot chunk that a leader has sent. */
export interface SentData {
  readonly bytes: number;
  /** The position of a snapshot chunk. */
  readonly chunk?: { readonly snapshotIndex: number; readonly offset: number };
}

/** The traffic with one follower. */
export interface Link {
  /** The heartbeats and their replies since the last check. */
  heartbeats: number;
  replies: number;
  /** The largest entries or chunk in one message since the last check, in bytes. */
  largestBytes: number;
  /** For how many checks in a row the link was reliable; `Infinity` if it always was. */
  reliableChecks: number;
  /** The snapshot that is being sent, if any. */
  transfer: Transfer | null;
}

interface Transfer {
  snapshotIndex: number;
  /** The offset of the last chunk sent. */
  offset: number;
  /** The highest offset sent of this snapshot, in any attempt. */
  highestOffset: number;
  /** How often the follower has returned to the start of a snapshot that it had begun. */
  restarts: number;
}

/** The links of a leader to its followers. */
export class LinkWatch {
  readonly #links = new Map<NodeId, Link>();

  get(id: NodeId): Link | undefined {
    return this.#links.get(id);
  }

  heartbeatSent(to: NodeId): void {
    const link = this.#links.get(to);
    if (link !== undefined) link.heartbeats++;
    else this.#links.set(to, { heartbeats: 1, replies: 0, largestBytes: 0, reliableChecks: Infinity, transfer: null });
  }

  heartbeatAnswered(from: NodeId): void {
    const link = this.#links.get(from);
    if (link !== undefined) link.replies++;
  }

  dataSent(to: NodeId, { bytes, chunk }: SentData): void {
    const link = this.#links.get(to);
    if (link === undefined) return;
    link.largestBytes = Math.max(link.largestBytes, bytes);
    if (chunk === undefined) return;
    const { snapshotIndex, offset } = chunk;
    const transfer = (link.transfer ??= { snapshotIndex, offset, highestOffset: 0, restarts: 0 });
    // Requests that were made for the previous snapshot are answered from the new one. They begin no attempt.
    if (transfer.snapshotIndex !== snapshotIndex && offset > 0) return;
    if (transfer.snapshotIndex !== snapshotIndex) transfer.highestOffset = 0;
    else if (offset === 0 && transfer.offset > 0) transfer.restarts++;
    Object.assign(transfer, chunk, { highestOffset: Math.max(transfer.highestOffset, offset) });
  }

  /**
   * Starts the interval until the next check. Forgets the servers that got no heartbeat, and the transfers of the
   * followers that are not in `receivers`.
   */
  nextInterval(receivers: readonly NodeId[]): void {
    for (const [id, link] of this.#links) {
      if (link.heartbeats === 0) this.#links.delete(id);
      if (!receivers.includes(id)) link.transfer = null;
      link.reliableChecks = reliableChecksOf(link);
      link.heartbeats = link.replies = link.largestBytes = 0;
    }
  }
}

/** For how many checks in a row a link was reliable, including the current interval. */
export function reliableChecksOf({ heartbeats, replies, reliableChecks }: Link): number {
  // The reply to one heartbeat may still be on its way.
  return replies >= RELIABLE_SHARE * (heartbeats - 1) ? reliableChecks + 1 : 0;
}
