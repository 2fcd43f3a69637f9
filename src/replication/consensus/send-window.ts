/**
 * Flow control for log entries and snapshots: how much data may be in flight to a member, and when a message is
 * retransmitted. Flow control affects only speed, never safety, so its estimates are not part of a machine's state.
 */

/** The bandwidth estimate before the first measurement: 10 Mbit/s. */
const INITIAL_BYTES_PER_MS = 1250;

/**
 * If at least this many bytes are in flight, the time until an acknowledgement is used to estimate the bandwidth. With
 * fewer bytes, it is used to estimate the round-trip time.
 */
const BULK_BYTES = 64 * 1024;

/**
 * If a link has lost a message but has never reordered messages, this many further losses are retransmitted at once
 * (fast retransmit). The loss after that waits for the timeout again, to find out whether the link does reorder.
 */
const MAX_FAST_RETRANSMITS = 7;

/** How many messages with old entries may always be in flight to a lagging member, even if the link is congested. */
export const CATCH_UP_MESSAGES = 4;

export const MAX_INFLIGHT_MESSAGES = 1024;

/** The default limit on the unacknowledged bytes to one member. */
export const MAX_INFLIGHT_BYTES = 8 * 1024 * 1024;

export interface SendWindowOptions {
  /** Whether the transport delivers messages in order. */
  readonly ordered: boolean;
  readonly electionTimeoutMs: number;
  readonly maxInflightBytes: number;
}

/** Returns the window of a machine's peer or snapshot transfer. */
export type WindowOf = (transfer: object) => SendWindow;

interface SentMessage {
  readonly start: number;
  readonly end: number;
  readonly bytes: number;
  /** The bytes in flight once this message was sent, including its own. */
  readonly inflightBytes: number;
  readonly at: number;
  /** The last heartbeat round before this message. */
  readonly round: number;
  /** Retransmissions are not timed, since the acknowledgement may be for either copy (Karn's algorithm). */
  readonly isRetransmission: boolean;
  /** Whether the member has reported that this message arrived after a gap. */
  wasEarly: boolean;
  /** Whether a message without entries was also sent at `start`. `wasEarly` may then refer to that message instead. */
  readonly followsEmpty: boolean;
}

/**
 * The unacknowledged messages to one member. Positions are log indexes or snapshot offsets, and acknowledgements are
 * cumulative.
 *
 * Receivers buffer early messages, which are messages that arrive after a gap. So after a loss only one message is
 * retransmitted, and its acknowledgement shows where to continue.
 */
export class SendWindow {
  /** Whether the sender has detected a loss, and waits for the acknowledgement of its retransmission. */
  isRecovering = false;
  readonly #options: SendWindowOptions;
  #inflight: SentMessage[] = [];
  #bytes = 0;
  #highestSent = 0;
  #highestAcked = 0;
  /** When the member last made progress, or when the oldest message was sent if that is later. */
  #waitingSince = 0;
  /** When to retransmit. It is set once a loss is suspected, so that later messages cannot postpone it. */
  #deadline: number | null = null;
  #backoff = 1;
  /** Whether a message that was suspected to be lost has ever turned out to be only delayed. */
  #hasSeenDelay = false;
  #fastRetransmitsLeft = 0;
  /** The position of the last heartbeat or commit notice. */
  #lastEmptyPosition = -1;
  /** Whether the member has ever discarded an early message; see {@link detectDrop}. */
  #hasDroppedEarly = false;
  /** The original of the message that is being retransmitted. */
  #presumedLost: SentMessage | null = null;
  #bytesPerMs = INITIAL_BYTES_PER_MS;
  #roundTripMs = 0;
  /** The time until an acknowledgement when no other messages are queued on the link. */
  #baseDelayMs = Infinity;
  /** The bytes in flight that keep the link busy without a long queue. */
  #bulkLimit = 0;

  constructor(options: SendWindowOptions) {
    this.#options = options;
  }

  /** Whether new entries may be sent. */
  get hasCapacity(): boolean {
    return (
      !this.isRecovering &&
      this.#bytes < this.#options.maxInflightBytes &&
      this.#inflight.length < MAX_INFLIGHT_MESSAGES
    );
  }

  /** Whether more old entries or snapshot chunks may be sent, without delaying heartbeats and other members much. */
  get hasBulkCapacity(): boolean {
    return this.hasCapacity && this.#bytes + (this.#inflight.at(-1)?.bytes ?? 0) / 2 <= this.#bulkLimit;
  }

  /**
   * The retransmission timeout: the expected time to deliver the bytes in flight, plus safety margins. It doubles after
   * each retransmission, and is capped at ten election timeouts.
   */
  get timeoutMs(): number {
    const { electionTimeoutMs } = this.#options;
    const expectedMs = electionTimeoutMs / 200 + 2 * this.#roundTripMs + (1.25 * this.#bytes) / this.#bytesPerMs;
    return Math.min(this.#backoff * Math.min(expectedMs, 5 * electionTimeoutMs), 10 * electionTimeoutMs);
  }

  /** Records a message that takes the member from position `start` to `end`. */
  sent(start: number, end: number, bytes: number, now: number, round = 0): void {
    if (start < (this.#inflight.at(-1)?.end ?? 0)) this.#startRecovery();
    // Reset the positions on the first message, and when the member needs data from before the acknowledged position.
    // The messages that follow then do not count as retransmissions.
    if (this.#highestSent === 0 || start < this.#highestAcked) this.#highestAcked = this.#highestSent = start;
    if (this.#inflight.length === 0) this.#waitingSince = now;
    this.#bytes += bytes;
    this.#inflight.push({
      start,
      end,
      bytes,
      inflightBytes: this.#bytes,
      at: now,
      round,
      isRetransmission: start < this.#highestSent,
      wasEarly: false,
      followsEmpty: start === this.#lastEmptyPosition,
    });
    this.#highestSent = Math.max(this.#highestSent, end);
  }

  /** Records a message without entries. */
  sentEmpty(position: number): void {
    this.#lastEmptyPosition = position;
  }

  /** Records that the member has everything up to `position`. */
  acknowledge(position: number, now: number): void {
    const bytesBefore = this.#bytes;
    // An acknowledgement that arrives long after the timeout probably follows an outage, so it is a poor sample of the
    // link's speed.
    const isOverdue = now - this.#waitingSince > this.timeoutMs + this.#options.electionTimeoutMs;
    let last: SentMessage | undefined;
    while (this.#inflight.length > 0 && this.#inflight[0]!.end <= position) {
      last = this.#inflight.shift()!;
      this.#bytes -= last.bytes;
    }
    if (last === undefined && position <= this.#highestAcked) return;
    if (this.#presumedLost !== null) this.#measureAfterLoss(this.#presumedLost, now);
    else if (last?.isRetransmission === false && isOverdue) this.#measureAfterLoss(last, now);
    else if (last?.isRetransmission === false) this.#measure(last, bytesBefore - this.#bytes, now);
    if (this.#deadline !== null && !this.isRecovering) this.#hasSeenDelay = true;
    if (last !== undefined) this.isRecovering = false;
    this.#highestAcked = position;
    this.#waitingSince = now;
    this.#presumedLost = this.#deadline = null;
    this.#backoff = 1;
  }

  /** Records that the message that begins at `start` has reached the member after a gap. */
  markEarly(start: number): void {
    const message = this.#inflight.find((sent) => sent.start === start);
    if (message !== undefined) message.wasEarly = true;
  }

  /**
   * Whether the member discarded an early message instead of buffering it, as members on version 0.4.0 do. The sign is
   * that the member has acknowledged everything before that message, but not the message itself.
   */
  detectDrop(): boolean {
    const oldest = this.#inflight[0];
    if (oldest?.wasEarly !== true || oldest.start !== this.#highestAcked) return false;
    return (this.#hasDroppedEarly ||= !oldest.followsEmpty);
  }

  /**
   * Whether a gap that the member reported means a loss. On an unordered transport, the missing message may only be
   * delayed, so {@link detectLoss} decides.
   */
  detectLossAtGap(now: number): boolean {
    return this.#options.ordered || this.detectLoss(now, Infinity);
  }

  /**
   * Returns whether the sender must retransmit from the last acknowledged position. That needs evidence: the member has
   * answered a heartbeat that was sent after the oldest message, and has made no progress for {@link timeoutMs}.
   */
  detectLoss(now: number, answeredRound: number): boolean {
    const oldest = this.#inflight[0];
    if (oldest === undefined) return this.isRecovering || now - this.#waitingSince >= this.timeoutMs;
    if (answeredRound <= oldest.round) return false;
    this.#deadline ??= this.#waitingSince + this.timeoutMs;
    if (this.#fastRetransmitsLeft > 0 && !this.isRecovering) this.#fastRetransmitsLeft--;
    else if (now < this.#deadline) return false;
    else if (!this.#hasSeenDelay && !this.#options.ordered && this.#baseDelayMs < Infinity)
      this.#fastRetransmitsLeft = MAX_FAST_RETRANSMITS;
    this.markLost();
    return true;
  }

  /** Gives up on the messages in flight. */
  markLost(): void {
    this.#presumedLost ??= this.#inflight[0] ?? null;
    this.#backoff *= 2;
    this.#startRecovery();
  }

  #startRecovery(): void {
    this.isRecovering = true;
    this.#inflight = [];
    this.#bytes = 0;
    this.#deadline = null;
    this.#bulkLimit /= 2;
  }

  #measure({ bytes, inflightBytes, at }: SentMessage, acknowledgedBytes: number, now: number): void {
    const { electionTimeoutMs } = this.#options;
    const delayMs = Math.max(now - at, 1);
    const rate = inflightBytes / delayMs;
    if (inflightBytes >= BULK_BYTES || rate > this.#bytesPerMs) this.#bytesPerMs = rate;
    if (inflightBytes < BULK_BYTES) this.#recordRoundTrip(delayMs);
    if (inflightBytes === bytes || delayMs < this.#baseDelayMs) this.#baseDelayMs = delayMs;
    // As in TCP Vegas, the limit grows until messages queue. It at most doubles in a round trip.
    const queueMs = Math.min(Math.max(1.5 * this.#baseDelayMs, 0.1 * electionTimeoutMs), 0.4 * electionTimeoutMs);
    this.#bulkLimit = Math.min(rate * (this.#baseDelayMs + queueMs), this.#bulkLimit + acknowledgedBytes);
  }

  /**
   * Adjusts the estimates after a presumed loss. The original message may only have been slow, so the estimates move
   * towards its delay, but by a limited amount.
   */
  #measureAfterLoss({ inflightBytes, at }: SentMessage, now: number): void {
    const delayMs = Math.max(now - at, 1);
    const lowestRate = Math.min(this.#bytesPerMs / 2, INITIAL_BYTES_PER_MS);
    if (inflightBytes >= BULK_BYTES) this.#bytesPerMs = Math.max(inflightBytes / delayMs, lowestRate);
    else this.#recordRoundTrip(Math.min(delayMs, 2 * this.#roundTripMs + this.#options.electionTimeoutMs / 20));
  }

  #recordRoundTrip(ms: number): void {
    this.#roundTripMs += (ms - this.#roundTripMs) / (this.#roundTripMs === 0 ? 1 : 4);
  }
}

/** Creates the windows of one node. Each lives as long as its peer or transfer. */
export function createWindows(options: SendWindowOptions): WindowOf {
  const windows = new WeakMap<object, SendWindow>();
  return (transfer) => windows.get(transfer) ?? windows.set(transfer, new SendWindow(options)).get(transfer)!;
}
