/**
 * The flow control of all replicated logs, for entries and snapshots alike: how much may be in flight to a member, and
 * when it is sent again. It affects only speed, never safety, so its estimates are not part of a machine's state.
 */

/** The rate that is assumed until one is measured: 10 Mbit/s. */
const INITIAL_BYTES_PER_MS = 1250;

/** With at least this much in flight, a delay measures the link's rate. With less, it measures the round trip. */
const BULK_BYTES = 64 * 1024;

/**
 * On a link that has lost a message but never delayed one, this many further losses are repaired without a timeout. The
 * next loss waits again, and so notices if the link does delay messages.
 */
const PROMPT_REPEATS = 7;

/** How many messages with old entries may be in flight to a lagging member, however long they queue. */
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
  /** The delay of a repeat is not measured, since the answer may be to either copy (Karn's algorithm). */
  readonly isRepeat: boolean;
  /** Whether the member has reported that this message arrived after a gap. */
  wasEarly: boolean;
  /** Whether an empty message was sent at `start` too, so that such a report may be about either. */
  readonly followsEmpty: boolean;
}

/**
 * The unacknowledged messages to one member. Positions are log indexes or snapshot offsets, and an acknowledgement
 * covers all earlier positions.
 *
 * Receivers keep the messages that arrive after a gap. So after a loss only one message is repeated, and its
 * acknowledgement shows where to continue.
 */
export class SendWindow {
  /** Whether the sender has gone back, and waits for the acknowledgement of its repeat. */
  isRecovering = false;
  readonly #options: SendWindowOptions;
  #inflight: SentMessage[] = [];
  #bytes = 0;
  #highestSent = 0;
  #acknowledged = 0;
  /** When the member last made progress, or when the oldest message was sent if that is later. */
  #waitingSince = 0;
  /** Fixed at the first sign of a loss, so that further messages do not postpone it. */
  #deadline: number | null = null;
  #backoff = 1;
  /** Whether a message has ever arrived after a sign of its loss. */
  #hasSeenDelay = false;
  #promptRepeats = 0;
  /** The position of the last heartbeat or commit notice. */
  #lastEmpty = -1;
  #hasDroppedEarly = false;
  /** The first copy of the message that is being repeated. */
  #presumedLost: SentMessage | null = null;
  #bytesPerMs = INITIAL_BYTES_PER_MS;
  #roundTripMs = 0;
  /** The delay of a message that waits behind no other. */
  #baseDelayMs = Infinity;
  /** The bytes in flight that keep the link busy without a long queue. */
  #bulkLimit = 0;

  constructor(options: SendWindowOptions) {
    this.#options = options;
  }

  /** Whether new entries may be sent. */
  get hasRoom(): boolean {
    return (
      !this.isRecovering &&
      this.#bytes < this.#options.maxInflightBytes &&
      this.#inflight.length < MAX_INFLIGHT_MESSAGES
    );
  }

  /** Whether more old entries or snapshot chunks may be sent, without delaying heartbeats and other members much. */
  get hasBulkRoom(): boolean {
    return this.hasRoom && this.#bytes + (this.#inflight.at(-1)?.bytes ?? 0) / 2 <= this.#bulkLimit;
  }

  /** How long the member may make no progress: the time that the bytes in flight need, doubled after each repeat. */
  get timeoutMs(): number {
    const { electionTimeoutMs } = this.#options;
    const expectedMs = electionTimeoutMs / 200 + 2 * this.#roundTripMs + (1.25 * this.#bytes) / this.#bytesPerMs;
    return Math.min(this.#backoff * Math.min(expectedMs, 5 * electionTimeoutMs), 10 * electionTimeoutMs);
  }

  /** Records a message that takes the member from position `start` to `end`. */
  sent(start: number, end: number, bytes: number, now: number, round = 0): void {
    if (start < (this.#inflight.at(-1)?.end ?? 0)) this.#goBack();
    // The member may start over, or be far behind the first message. What it gets then is no repeat.
    if (this.#highestSent === 0 || start < this.#acknowledged) this.#acknowledged = this.#highestSent = start;
    if (this.#inflight.length === 0) this.#waitingSince = now;
    this.#bytes += bytes;
    this.#inflight.push({
      start,
      end,
      bytes,
      inflightBytes: this.#bytes,
      at: now,
      round,
      isRepeat: start < this.#highestSent,
      wasEarly: false,
      followsEmpty: start === this.#lastEmpty,
    });
    this.#highestSent = Math.max(this.#highestSent, end);
  }

  /** Records a message without entries. */
  sentEmpty(position: number): void {
    this.#lastEmpty = position;
  }

  /** Records that the member has everything up to `position`. */
  acknowledge(position: number, now: number): void {
    const bytesBefore = this.#bytes;
    // Such a delay is probably an outage, which says little about the link.
    const isOverdue = now - this.#waitingSince > this.timeoutMs + this.#options.electionTimeoutMs;
    let last: SentMessage | undefined;
    while (this.#inflight.length > 0 && this.#inflight[0]!.end <= position) {
      last = this.#inflight.shift()!;
      this.#bytes -= last.bytes;
    }
    if (last === undefined && position <= this.#acknowledged) return;
    if (this.#presumedLost !== null) this.#measureAfterLoss(this.#presumedLost, now);
    else if (last?.isRepeat === false && isOverdue) this.#measureAfterLoss(last, now);
    else if (last?.isRepeat === false) this.#measure(last, bytesBefore - this.#bytes, now);
    if (this.#deadline !== null && !this.isRecovering) this.#hasSeenDelay = true;
    if (last !== undefined) this.isRecovering = false;
    this.#acknowledged = position;
    this.#waitingSince = now;
    this.#presumedLost = this.#deadline = null;
    this.#backoff = 1;
  }

  /** Records that the message that begins at `start` has reached the member after a gap. */
  markEarly(start: number): void {
    const message = this.#inflight.find((sent) => sent.start === start);
    if (message !== undefined) message.wasEarly = true;
  }

  /** Whether the gap before an early message has closed, but the member has not kept that message, as in 0.4.0. */
  detectDrop(): boolean {
    const oldest = this.#inflight[0];
    if (oldest?.wasEarly !== true || oldest.start !== this.#acknowledged) return false;
    return (this.#hasDroppedEarly ||= !oldest.followsEmpty);
  }

  /** Handles the member's report of a gap, which may be a message that was overtaken. See {@link detectLoss}. */
  detectLossAtGap(now: number): boolean {
    return this.#options.ordered || this.detectLoss(now, Infinity);
  }

  /**
   * Returns whether the sender must go back to the last acknowledged position. That needs evidence: the member has
   * answered a heartbeat that was sent after the oldest message, and has made no progress for {@link timeoutMs}.
   */
  detectLoss(now: number, answeredRound: number): boolean {
    const oldest = this.#inflight[0];
    if (oldest === undefined) return this.isRecovering || now - this.#waitingSince >= this.timeoutMs;
    if (answeredRound <= oldest.round) return false;
    this.#deadline ??= this.#waitingSince + this.timeoutMs;
    if (this.#promptRepeats > 0 && !this.isRecovering) this.#promptRepeats--;
    else if (now < this.#deadline) return false;
    else if (!this.#hasSeenDelay && !this.#options.ordered && this.#baseDelayMs < Infinity)
      this.#promptRepeats = PROMPT_REPEATS;
    this.markLost();
    return true;
  }

  /** Gives up on the messages in flight. */
  markLost(): void {
    this.#presumedLost ??= this.#inflight[0] ?? null;
    this.#backoff *= 2;
    this.#goBack();
  }

  #goBack(): void {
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

  /** The message may only have been slow, so moves the estimates one step towards the delay of its first copy. */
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
