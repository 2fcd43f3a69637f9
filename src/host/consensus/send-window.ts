/**
 * Flow control for log entries and snapshots: how much data may be in flight to a member, and when a message is
 * retransmitted. It affects only speed, never safety.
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

/** The options and the current time of the machine that owns a window. */
export interface Sender {
  readonly options: {
    /** Whether the transport delivers messages in order. */
    readonly ordered?: boolean;
    readonly electionTimeoutMs: number;
    readonly maxInflightBytes?: number;
  };
  readonly now: number;
}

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
 * The unacknowledged messages to one member, and estimates of its link: plain data. Positions are log indexes or
 * snapshot offsets, and acknowledgements are cumulative.
 *
 * Receivers buffer early messages, which are messages that arrive after a gap. So after a loss only one message is
 * retransmitted, and its acknowledgement shows where to continue.
 */
export interface SendWindow {
  /** Whether the sender has detected a loss, and waits for the acknowledgement of its retransmission. */
  isRecovering: boolean;
  inflight: SentMessage[];
  bytes: number;
  highestSent: number;
  highestAcked: number;
  /** When the member last made progress, or when the oldest message was sent if that is later. */
  waitingSince: number;
  /** When to retransmit. It is set once a loss is suspected, so that later messages cannot postpone it. */
  deadline: number | null;
  backoff: number;
  /** Whether a message that was suspected to be lost has ever turned out to be only delayed. */
  hasSeenDelay: boolean;
  fastRetries: number;
  /** The position of the last heartbeat or commit notice. */
  lastEmptyPosition: number;
  /** Whether the member has ever discarded an early message; see {@link detectDrop}. */
  hasDroppedEarly: boolean;
  /** The original of the message that is being retransmitted. */
  presumedLost: SentMessage | null;
  bytesPerMs: number;
  roundTripMs: number;
  /** The time until an acknowledgement when no other messages are queued on the link. */
  baseDelayMs: number;
  /** The bytes in flight that keep the link busy without a long queue. */
  bulkLimit: number;
}

/** The window of a member to which nothing was sent yet. */
export function newWindow(): SendWindow {
  return {
    isRecovering: false,
    inflight: [],
    bytes: 0,
    highestSent: 0,
    highestAcked: 0,
    waitingSince: 0,
    deadline: null,
    backoff: 1,
    hasSeenDelay: false,
    fastRetries: 0,
    lastEmptyPosition: -1,
    hasDroppedEarly: false,
    presumedLost: null,
    bytesPerMs: INITIAL_BYTES_PER_MS,
    roundTripMs: 0,
    baseDelayMs: Infinity,
    bulkLimit: 0,
  };
}

/** Whether new entries may be sent. */
export function hasCapacity({ options }: Sender, window: SendWindow): boolean {
  return (
    !window.isRecovering &&
    window.bytes < (options.maxInflightBytes ?? MAX_INFLIGHT_BYTES) &&
    window.inflight.length < MAX_INFLIGHT_MESSAGES
  );
}

/** Whether more old entries or snapshot chunks may be sent, without delaying heartbeats and other members much. */
export function hasBulkCapacity(sender: Sender, window: SendWindow): boolean {
  return hasCapacity(sender, window) && window.bytes + (window.inflight.at(-1)?.bytes ?? 0) / 2 <= window.bulkLimit;
}

/**
 * The retransmission timeout: the expected time to deliver the bytes in flight, plus safety margins. It doubles after
 * each retransmission, and is capped at ten election timeouts. If the member answers heartbeats and few bytes are in
 * flight, the loss is probably random, so only the time to transmit these bytes doubles.
 */
export function retransmitTimeoutMs(
  { options: { electionTimeoutMs } }: Sender,
  window: SendWindow,
  isAnswering = false,
): number {
  const expectedMs = electionTimeoutMs / 200 + 2 * window.roundTripMs + (1.25 * window.bytes) / window.bytesPerMs;
  const firstMs = Math.min(expectedMs, 5 * electionTimeoutMs);
  const doublingMs = isAnswering && window.bytes < BULK_BYTES ? (window.bytes + 1) / INITIAL_BYTES_PER_MS : firstMs;
  return Math.min(firstMs + (window.backoff - 1) * doublingMs, 10 * electionTimeoutMs);
}

/** Records a message that takes the member from position `start` to `end`. */
export function recordSent(
  { now }: Sender,
  window: SendWindow,
  start: number,
  end: number,
  bytes: number,
  round = 0,
): void {
  if (start < (window.inflight.at(-1)?.end ?? 0)) startRecovery(window);
  // Reset the positions on the first message, and when the member needs data from before the acknowledged position.
  // The messages that follow then do not count as retransmissions.
  if (window.highestSent === 0 || start < window.highestAcked) window.highestAcked = window.highestSent = start;
  if (window.inflight.length === 0) window.waitingSince = now;
  window.bytes += bytes;
  window.inflight.push({
    start,
    end,
    bytes,
    inflightBytes: window.bytes,
    at: now,
    round,
    isRetransmission: start < window.highestSent,
    wasEarly: false,
    followsEmpty: start === window.lastEmptyPosition,
  });
  window.highestSent = Math.max(window.highestSent, end);
}

/** Records that the member has everything up to `position`. */
export function recordAcknowledged(sender: Sender, window: SendWindow, position: number): void {
  const { now, options } = sender;
  const bytesBefore = window.bytes;
  // An acknowledgement that arrives long after the timeout probably follows an outage, so it is a poor sample of the
  // link's speed.
  const isOverdue = now - window.waitingSince > retransmitTimeoutMs(sender, window) + options.electionTimeoutMs;
  let last: SentMessage | undefined;
  while (window.inflight.length > 0 && window.inflight[0]!.end <= position) {
    last = window.inflight.shift()!;
    window.bytes -= last.bytes;
  }
  if (last === undefined && position <= window.highestAcked) return;
  if (window.presumedLost !== null) measureAfterLoss(sender, window, window.presumedLost);
  else if (last?.isRetransmission === false && isOverdue) measureAfterLoss(sender, window, last);
  else if (last?.isRetransmission === false) measure(sender, window, last, bytesBefore - window.bytes);
  if (window.deadline !== null && !window.isRecovering) window.hasSeenDelay = true;
  // An acknowledgement this soon after a retransmission is for the original, which was only delayed.
  if (last?.isRetransmission === true && window.fastRetries > 0 && now - last.at < window.baseDelayMs / 2) {
    window.hasSeenDelay = true;
    window.fastRetries = 0;
  }
  if (last !== undefined) window.isRecovering = false;
  window.highestAcked = position;
  window.waitingSince = now;
  window.presumedLost = window.deadline = null;
  window.backoff = 1;
}

/** Records that the message that begins at `start` has reached the member after a gap. */
export function markEarly(window: SendWindow, start: number): void {
  const message = window.inflight.find((sent) => sent.start === start);
  if (message !== undefined) message.wasEarly = true;
}

/**
 * Whether the member discarded an early message instead of buffering it, as it does if its buffer is full,
 * or if it takes its transport for ordered. Such a member's acknowledgement stops just before the early message.
 */
export function detectDrop(window: SendWindow): boolean {
  const oldest = window.inflight[0];
  if (oldest?.wasEarly !== true || oldest.start !== window.highestAcked) return false;
  return (window.hasDroppedEarly ||= !oldest.followsEmpty);
}

/**
 * Whether a gap that the member reported means a loss. On an unordered transport, the missing message may only be
 * delayed, so {@link detectLoss} decides.
 */
export function detectLossAtGap(sender: Sender, window: SendWindow): boolean {
  return sender.options.ordered || detectLoss(sender, window, Infinity);
}

/**
 * Returns whether the sender must retransmit from the last acknowledged position. That needs evidence: the member has
 * answered a heartbeat that was sent after the oldest message, and has made no progress for the retransmission timeout.
 */
export function detectLoss(sender: Sender, window: SendWindow, answeredRound: number): boolean {
  const { now, options } = sender;
  const oldest = window.inflight[0];
  const deadline = window.waitingSince + retransmitTimeoutMs(sender, window, true);
  if (oldest === undefined) return window.isRecovering || now >= deadline;
  if (answeredRound <= oldest.round) return false;
  window.deadline ??= deadline;
  if (window.fastRetries > 0 && !window.isRecovering) window.fastRetries--;
  else if (now < window.deadline) return false;
  else if (!window.hasSeenDelay && !options.ordered && window.baseDelayMs < Infinity)
    window.fastRetries = MAX_FAST_RETRANSMITS;
  markLost(window);
  return true;
}

/** Gives up on the messages in flight. */
export function markLost(window: SendWindow): void {
  window.presumedLost ??= window.inflight[0] ?? null;
  window.backoff *= 2;
  startRecovery(window);
}

function startRecovery(window: SendWindow): void {
  window.isRecovering = true;
  window.inflight = [];
  window.bytes = 0;
  window.deadline = null;
  window.bulkLimit /= 2;
}

function measure({ now, options }: Sender, window: SendWindow, message: SentMessage, acknowledgedBytes: number): void {
  const { bytes, inflightBytes, at } = message;
  const { electionTimeoutMs } = options;
  const delayMs = Math.max(now - at, 1);
  const rate = inflightBytes / delayMs;
  if (inflightBytes >= BULK_BYTES || rate > window.bytesPerMs) window.bytesPerMs = rate;
  if (inflightBytes < BULK_BYTES) recordRoundTrip(window, delayMs);
  if (inflightBytes === bytes || delayMs < window.baseDelayMs) window.baseDelayMs = delayMs;
  // As in TCP Vegas, the limit grows until messages queue. It at most doubles in a round trip.
  const queueMs = Math.min(Math.max(1.5 * window.baseDelayMs, 0.1 * electionTimeoutMs), 0.4 * electionTimeoutMs);
  window.bulkLimit = Math.min(rate * (window.baseDelayMs + queueMs), window.bulkLimit + acknowledgedBytes);
}

/**
 * Adjusts the estimates after a presumed loss. The original message may only have been slow, so the estimates move
 * towards its delay, but by a limited amount.
 */
function measureAfterLoss({ now, options }: Sender, window: SendWindow, { inflightBytes, at }: SentMessage): void {
  const delayMs = Math.max(now - at, 1);
  const lowestRate = Math.min(window.bytesPerMs / 2, INITIAL_BYTES_PER_MS);
  if (inflightBytes >= BULK_BYTES) window.bytesPerMs = Math.max(inflightBytes / delayMs, lowestRate);
  else recordRoundTrip(window, Math.min(delayMs, 2 * window.roundTripMs + options.electionTimeoutMs / 20));
}

function recordRoundTrip(window: SendWindow, ms: number): void {
  window.roundTripMs += (ms - window.roundTripMs) / (window.roundTripMs === 0 ? 1 : 4);
}
