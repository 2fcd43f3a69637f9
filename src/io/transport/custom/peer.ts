/**
 * The per-peer state of a custom transport. Such a transport has no connections, so it infers from the results of the
 * user's `send` function whether a peer is reachable, and how large its messages may be.
 */
import type { NodeId } from '../../../base/core/node-id.ts';
import type { PeerProblem } from '../../../base/core/transport.ts';
import type { AddressCheck } from './address-check.ts';
import { RECENT_PROBLEM_MS, PROBLEM_RETENTION_MS } from './dropped-packets.ts';
import type { SendFailure } from './send-failure.ts';

/**
 * HTTP 413 (Content Too Large) sets a size limit only if the rejected message had at least this many bytes. The limit
 * may be as low as half the rejected size, and must still leave room for log entries.
 */
const MIN_REFUSED_BYTES = 10_000;

/**
 * How many consecutive 413s establish a limit. A single 413 may be temporary, or come from only one of several
 * gateways.
 */
const REFUSALS_FOR_LIMIT = 3;

/** The message size and time of a failed send. */
interface FailedSend {
  readonly bytes: number;
  readonly at: number;
}

/** A peer's counters, and its reachability and size limit as inferred from the results of `send`. */
export class Peer {
  readonly id: NodeId;
  readonly counts = { sent: 0, received: 0, dropped: 0, queuedBytes: 0 };
  /** The reply address in the peer's last packet. */
  replyTo = '';
  /** Set while the peer's stored address differs from `replyTo`. */
  addressCheck: AddressCheck | null = null;
  /** Whether the last send to the peer failed, for a reason other than the message's size. */
  isDown = false;
  /** The most recent failed send. Its `bytes` is the smallest message size that has failed since the problem began. */
  #failure: (FailedSend & { readonly problem: PeerProblem; readonly isReported: boolean }) | null = null;
  /**
   * The inferred size limit: the smallest size refused, a size likely to be accepted, and the count of consecutive
   * refusals.
   */
  #sizeLimit: (FailedSend & { readonly advisedBytes: number; readonly refusals: number }) | null = null;
  #largestSent = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /**
   * The peer's current problem, if any. If only messages smaller than the failed message have succeeded since, the
   * problem stays for `RECENT_PROBLEM_MS`. Otherwise small heartbeats would hide the failures of large messages.
   */
  get problem(): PeerProblem | undefined {
    if (this.#failure === null) return undefined;
    return this.isDown || performance.now() - this.#failure.at < RECENT_PROBLEM_MS ? this.#failure.problem : undefined;
  }

  /**
   * Whether the last packet reached the peer. An HTTP error counts: the peer's handler may have delivered the packet and
   * still replied 404.
   */
  get isReached(): boolean {
    return !this.isDown || this.problem?.reason === 'refused';
  }

  get queuedBytes(): number {
    return this.counts.queuedBytes;
  }

  /** The size to which protocols should limit their batches. */
  get advisedBytes(): number {
    return this.#sizeLimit?.advisedBytes ?? Infinity;
  }

  /**
   * Whether a message of this size should be dropped unsent, because the peer has recently and repeatedly rejected that
   * size. This expires, in case the peer's limit was raised.
   */
  exceedsKnownLimit(bytes: number): boolean {
    return this.#sizeLimit !== null && bytes >= this.#sizeLimit.bytes && this.#recentRefusals() >= REFUSALS_FOR_LIMIT;
  }

  #recentRefusals(): number {
    return this.#sizeLimit !== null && performance.now() - this.#sizeLimit.at < PROBLEM_RETENTION_MS
      ? this.#sizeLimit.refusals
      : 0;
  }

  recordSuccess(bytes: number): void {
    this.isDown = false;
    this.#largestSent = Math.max(this.#largestSent, bytes);
    if (this.#failure !== null && bytes >= this.#failure.bytes) this.#failure = null;
    if (this.#sizeLimit !== null && bytes >= this.#sizeLimit.bytes) this.#sizeLimit = null;
  }

  /**
   * Records a failed send. Returns whether to report it, which is true for the first failure of an outage and for its
   * first unexpected failure.
   */
  recordFailure(bytes: number, { problem, isExpected, isTooLarge }: SendFailure): boolean {
    const previous = this.problem === undefined ? null : this.#failure;
    const wasReported = previous?.isReported === true;
    const shouldReport = previous === null || (!isExpected && !wasReported);
    const isKnownLimit = isTooLarge && this.#sizeLimit !== null;
    this.counts.dropped++;
    this.isDown = !isTooLarge;
    this.#failure = {
      problem,
      bytes: Math.min(bytes, previous?.bytes ?? bytes),
      at: performance.now(),
      isReported: wasReported || !isExpected,
    };
    if (isTooLarge && bytes >= MIN_REFUSED_BYTES) this.#lowerLimit(bytes);
    return shouldReport && !isKnownLimit;
  }

  #lowerLimit(refusedBytes: number): void {
    const bytes = Math.min(refusedBytes, this.#sizeLimit?.bytes ?? Infinity);
    if (this.#largestSent >= bytes) this.#largestSent = 0; // the peer has lowered its limit
    const advisedBytes = Math.min(this.advisedBytes, Math.max(Math.floor(bytes / 2), this.#largestSent));
    this.#sizeLimit = { bytes, at: performance.now(), advisedBytes, refusals: this.#recentRefusals() + 1 };
  }
}
