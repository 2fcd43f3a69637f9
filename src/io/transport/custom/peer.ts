import type { NodeId } from '../../../base/core/node-id.js';
import type { PeerProblem } from '../../../base/core/transport.js';
import { RECENT_MS, REMEMBERED_MS } from './dropped-packets.js';
import type { SendFailure } from './send-failure.js';

/** A refusal of a smaller message sets no limit: half of it would leave a log no room for entries. */
const LEAST_REFUSED_BYTES = 10_000;

/** A single 413 may be temporary, or come from one gateway of several. So many in a row show a limit. */
const REFUSALS_FOR_LIMIT = 3;

/** The size of a message that failed, and the time. */
interface Failed {
  readonly bytes: number;
  readonly at: number;
}

/** The counters of a peer, and what the results of `send` say about the way to it. */
export class Peer {
  readonly id: NodeId;
  readonly counts = { sent: 0, received: 0, dropped: 0, queuedBytes: 0 };
  /** The address in its last packet. */
  replyTo = '';
  /** Whether the last packet for it failed. */
  isDown = false;
  /** The last failure of a series, with the smallest size in that series. */
  #failure: (Failed & { readonly problem: PeerProblem; readonly isReported: boolean }) | null = null;
  /** The smallest message that was refused for its size, a size that is likely to pass, and the refusals in a row. */
  #limit: (Failed & { readonly advisedBytes: number; readonly refusals: number }) | null = null;
  #largestSent = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /** Stays for a while if only smaller packets have passed since, so that heartbeats do not hide a size limit. */
  get problem(): PeerProblem | undefined {
    if (this.#failure === null) return undefined;
    return this.isDown || performance.now() - this.#failure.at < RECENT_MS ? this.#failure.problem : undefined;
  }

  /** The size to which protocols should cut their batches. */
  get advisedBytes(): number {
    return this.#limit?.advisedBytes ?? Infinity;
  }

  /** Whether this size was refused several times lately. Later it is tried again, in case the limit was raised. */
  refuses(bytes: number): boolean {
    return this.#limit !== null && bytes >= this.#limit.bytes && this.#recentRefusals() >= REFUSALS_FOR_LIMIT;
  }

  #recentRefusals(): number {
    return this.#limit !== null && performance.now() - this.#limit.at < REMEMBERED_MS ? this.#limit.refusals : 0;
  }

  succeeded(bytes: number): void {
    this.isDown = false;
    this.#largestSent = Math.max(this.#largestSent, bytes);
    if (this.#failure !== null && bytes >= this.#failure.bytes) this.#failure = null;
    if (this.#limit !== null && bytes >= this.#limit.bytes) this.#limit = null;
  }

  /** Returns whether to report the failure: it is the first of its series, or the first unexpected one. */
  failed(bytes: number, { problem, isExpected, isTooLarge }: SendFailure): boolean {
    const before = this.problem === undefined ? null : this.#failure;
    const wasReported = before?.isReported === true;
    const isNews = before === null || (!isExpected && !wasReported);
    const isKnownLimit = isTooLarge && this.#limit !== null;
    this.counts.dropped++;
    this.isDown = !isTooLarge;
    this.#failure = {
      problem,
      bytes: Math.min(bytes, before?.bytes ?? bytes),
      at: performance.now(),
      isReported: wasReported || !isExpected,
    };
    if (isTooLarge && bytes >= LEAST_REFUSED_BYTES) this.#lowerLimit(bytes);
    return isNews && !isKnownLimit;
  }

  #lowerLimit(refusedBytes: number): void {
    const bytes = Math.min(refusedBytes, this.#limit?.bytes ?? Infinity);
    if (this.#largestSent >= bytes) this.#largestSent = 0; // the peer has lowered its limit
    const advisedBytes = Math.min(this.advisedBytes, Math.max(Math.floor(bytes / 2), this.#largestSent));
    this.#limit = { bytes, at: performance.now(), advisedBytes, refusals: this.#recentRefusals() + 1 };
  }
}
