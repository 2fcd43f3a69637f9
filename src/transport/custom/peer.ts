/**
 * The per-peer state of a custom transport. Such a transport has no connections, so it infers from the results of the
 * user's `send` function whether a peer is reachable, and how large its messages may be.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { PeerProblem } from '../../core/transport.ts';
import { RECENT_PROBLEM_MS, PROBLEM_RETENTION_MS } from './dropped-packets.ts';
import type { SendFailure } from './send-failure.ts';

/** A packet up to this size is never suspected of being too large for its carrier. */
export const MIN_SPLIT_BYTES = 2000;

/** For how long a packet that was sent proves that the carrier takes its size. */
const PROOF_MS = 10_000;

/**
 * Previous release: 1.1.0 gets only whole messages, so protocols must keep within the limit. It may be as low as half
 * the refused size, and must still leave room for log entries.
 */
const MIN_REFUSED_BYTES = 10_000;

/**
 * How many consecutive refusals establish that limit. A single one may be temporary, or come from only one of several
 * gateways.
 */
const REFUSALS_FOR_LIMIT = 3;

/** The message size and time of a failed send. */
interface FailedSend {
  readonly bytes: number;
  readonly at: number;
}

/** The smallest size refused, a size likely to be accepted, and the count of consecutive refusals. */
interface SizeLimit extends FailedSend {
  readonly advisedBytes: number;
  readonly refusals: number;
}

/** A peer's counters, and its reachability and size limit as inferred from the results of `send`. */
export class Peer {
  readonly id: NodeId;
  readonly counts = { sent: 0, received: 0, dropped: 0, queuedBytes: 0 };
  /** The reply address in the peer's last packet. */
  replyTo = '';
  /** Whether the last send to the peer failed, for a reason other than the message's size. */
  isDown = false;
  /** The most recent failed send. Its `bytes` is the smallest message size that has failed since the problem began. */
  #failure: (FailedSend & { readonly problem: PeerProblem; readonly isReported: boolean }) | null = null;
  #sizeLimit: SizeLimit | null = null;
  /** The limit as of the first refusal since the last success. */
  #firstRefusal: SizeLimit | null = null;
  #didOutageFollowRefusal = false;
  #largestSent = { bytes: 0, at: 0 };
  #hasSentSinceRefusal = false;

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

  /** The size of packets that the carrier is likely to take. It expires, in case the limit was raised. */
  get acceptedBytes(): number {
    const limit = this.#sizeLimit;
    return limit !== null && performance.now() - limit.at < PROBLEM_RETENTION_MS ? limit.advisedBytes : Infinity;
  }

  /** The size to which protocols should limit their batches, if the peer cannot join parts. */
  get advisedBytes(): number {
    return Math.max(this.#sizeLimit?.advisedBytes ?? Infinity, MIN_REFUSED_BYTES / 2);
  }

  /**
   * Whether a message of this size should be dropped unsent, because the peer has recently and repeatedly rejected that
   * size. This expires, in case the peer's limit was raised.
   */
  exceedsKnownLimit(bytes: number): boolean {
    return (
      this.#sizeLimit !== null &&
      bytes >= Math.max(this.#sizeLimit.bytes, MIN_REFUSED_BYTES) &&
      this.#recentRefusals() >= REFUSALS_FOR_LIMIT
    );
  }

  #recentRefusals(): number {
    return this.#sizeLimit !== null && performance.now() - this.#sizeLimit.at < PROBLEM_RETENTION_MS
      ? this.#sizeLimit.refusals
      : 0;
  }

  get #provenBytes(): number {
    return performance.now() - this.#largestSent.at < PROOF_MS ? this.#largestSent.bytes : 0;
  }

  recordSuccess(bytes: number): void {
    this.isDown = false;
    this.#hasSentSinceRefusal = true;
    this.#firstRefusal = null;
    if (bytes > MIN_SPLIT_BYTES && bytes >= this.#provenBytes) this.#largestSent = { bytes, at: performance.now() };
    if (this.#failure !== null && bytes >= this.#failure.bytes) this.#failure = null;
    if (this.#sizeLimit !== null && bytes >= this.#sizeLimit.bytes) this.#sizeLimit = null;
  }

  /**
   * Records a failed send. Returns whether to report it, which is true for the first failure of an outage and for its
   * first unexpected failure.
   *
   * Each carrier refuses a large packet with an error of its own. So an error counts as a refusal if the packet is larger
   * than any that was sent lately. If a smaller packet fails too, the peer is down instead.
   */
  recordFailure(bytes: number, failure: SendFailure): boolean {
    const { problem, isExpected } = failure;
    const isSuspect = failure.mayBeTooLarge && !this.isDown && bytes > Math.max(MIN_SPLIT_BYTES, this.#provenBytes);
    const isTooLarge = failure.isTooLarge || isSuspect;
    const previous = this.problem === undefined ? null : this.#failure;
    const wasReported = previous?.isReported === true;
    const shouldReport = previous === null || (!isExpected && !wasReported);
    const isKnownLimit = isTooLarge && this.#sizeLimit !== null;
    if (!isTooLarge && !this.isDown) this.#beginOutage();
    this.isDown = !isTooLarge;
    this.#failure = {
      problem,
      bytes: Math.min(bytes, previous?.bytes ?? bytes),
      at: performance.now(),
      isReported: wasReported || !isExpected,
    };
    if (isTooLarge && bytes > MIN_SPLIT_BYTES) this.#lowerLimit(bytes, failure.isTooLarge || this.#hasSentSinceRefusal);
    return shouldReport && !isKnownLimit;
  }

  /**
   * An outage explains the refusals just before it. But some carriers disconnect at a large packet, so the limit stays if
   * the previous outage began with a refusal too.
   */
  #beginOutage(): void {
    this.#sizeLimit = this.#didOutageFollowRefusal ? this.#firstRefusal : null;
    this.#didOutageFollowRefusal = this.#firstRefusal !== null;
  }

  /** @param isReachable - whether an outage is ruled out as the cause */
  #lowerLimit(refusedBytes: number, isReachable: boolean): void {
    const { bytes: refusedBefore = Infinity, advisedBytes: advisedBefore = Infinity } = this.#sizeLimit ?? {};
    const bytes = Math.min(refusedBytes, refusedBefore);
    if (this.#largestSent.bytes >= bytes) this.#largestSent = { bytes: 0, at: 0 }; // the peer has lowered its limit
    const advisedBytes = Math.min(advisedBefore, Math.max(Math.floor(bytes / 2), this.#provenBytes));
    const refusals = this.#recentRefusals() + Number(isReachable);
    this.#sizeLimit = { bytes, at: performance.now(), advisedBytes, refusals };
    this.#firstRefusal ??= this.#sizeLimit;
    this.#hasSentSinceRefusal = false;
  }
}
