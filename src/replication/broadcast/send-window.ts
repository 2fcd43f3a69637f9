/**
 * Flow control for a member's own values. The sender keeps only `maxKept` of them for resending, so it must not get
 * further than that ahead of a peer that is still receiving.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { BroadcastSeen } from './messages.ts';
import type { BroadcastState } from './state.ts';

/** How long a silent peer holds back the values of a closing sender. A reconnect, or a first answer, takes less. */
const CLOSING_WAIT_MS = 1000;

interface Progress {
  /** The sequence number of the last value that the peer has confirmed. */
  confirmed: number;
  /** When the peer last confirmed more values, or lacked none. */
  at: number;
  lacksValues: boolean;
}

export class SendWindow {
  /** How many more values may be sent. */
  room: number;
  /** A closing sender cannot wait for `giveUpAfterMs`. */
  isClosing = false;
  readonly #size: number;
  readonly #giveUpAfterMs: number;
  readonly #peers = new Map<NodeId, Progress>();
  /** The run of each peer that has said that it closes. */
  readonly #closedRuns = new Map<NodeId, number>();

  constructor(size: number, giveUpAfterMs: number) {
    this.room = this.#size = size;
    this.#giveUpAfterMs = giveUpAfterMs;
  }

  recordReport(from: NodeId, { run, closing }: BroadcastSeen): void {
    if (closing) this.#closedRuns.set(from, run);
  }

  /** Computes `room`. A peer that has stopped confirming values does not count, or it would stall all the others. */
  update({ id, peers, seen }: BroadcastState, now: number): void {
    const sent = seen[id]!;
    const waitMs = this.isClosing ? CLOSING_WAIT_MS : this.#giveUpAfterMs;
    this.room = this.#size;
    for (const peer of this.#peers.keys()) if (peers[peer] === undefined) this.#peers.delete(peer);
    for (const [peer, run] of this.#closedRuns) if (peers[peer]?.run !== run) this.#closedRuns.delete(peer);
    for (const peer in peers) {
      const { known, first } = peers[peer]!;
      const confirmed = Math.max(known[id] ?? 0, first - 1);
      let progress = this.#peers.get(peer);
      if (progress?.lacksValues !== true || confirmed !== progress.confirmed)
        this.#peers.set(peer, (progress = { confirmed, at: now, lacksValues: confirmed < sent }));
      if (now - progress.at < waitMs && !this.#closedRuns.has(peer))
        this.room = Math.min(this.room, this.#size - (sent - confirmed));
    }
  }
}
