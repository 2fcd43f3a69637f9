import type { ForwardingOptions } from './protocol-view.ts';

/** A request counts as this many bytes more than its command, so that the window also limits the number of requests. */
const REQUEST_BYTES = 256;

/** A link of 20 Mbit/s delivers this in 100 ms. It holds up to 1,024 requests, a quarter of a default send queue. */
const INITIAL_BYTES = 256 * 1024;
const MIN_BYTES = 32 * 1024;

/** Twice the default `maxInflightBytes`, since the leader cannot replicate more than that in a round trip. */
const DEFAULT_MAX_BYTES = 16 * 1024 * 1024;

/** The share of an election timeout for which requests may queue on the link. */
const QUEUE_SHARE = 0.3;

/** The state of the window just after a request was sent. */
export interface Mark {
  /** The bytes of all requests up to this one. */
  readonly end: number;
  readonly inflightBytes: number;
  readonly at: number;
  /** Whether too little was in flight before this request to delay it. */
  readonly wasIdle: boolean;
}

/**
 * Limits the forwarded proposals that are on their way to one leader. The follower's heartbeat replies use the same
 * link, and a leader that gets none for an election timeout steps down. So the limit follows the measured speed of the
 * link, as in TCP Vegas.
 *
 * Acknowledgements are cumulative: the requests before an acknowledged one have arrived or are lost.
 */
export class ForwardingWindow {
  readonly #electionTimeoutMs: number;
  readonly #maxBytes: number;
  #limit = INITIAL_BYTES;
  /** A second limit, which keeps space in a send queue that has been full. */
  #queueLimit = Infinity;
  #sentBytes = 0;
  #acknowledgedBytes = 0;
  #probedBytes = 0;
  /** The time until an acknowledgement when no other requests are queued on the link. */
  #baseDelayMs = Infinity;
  /** The leader's clock at that acknowledgement, minus this node's clock at its request. */
  #baseOneWayMs: number | undefined;
  /** The factor by which the limit is raised while acknowledgements queue on their way back, as behind a snapshot. */
  #stretch = 1;
  #lastDelayMs = 0;
  #waitingSince = 0;

  constructor(options: Pick<ForwardingOptions['tuning'], 'electionTimeoutMs' | 'maxInflightBytes'>) {
    this.#electionTimeoutMs = options.electionTimeoutMs;
    this.#maxBytes = Math.max(DEFAULT_MAX_BYTES, 2 * options.maxInflightBytes);
  }

  get inflightBytes(): number {
    return this.#sentBytes - this.#acknowledgedBytes;
  }

  /** Whether a command of this size may be sent. An empty window takes any size. */
  hasCapacity(bytes: number): boolean {
    const { inflightBytes } = this;
    const limit = this.#limit * this.#stretch;
    return (
      inflightBytes === 0 ||
      inflightBytes + (bytes + REQUEST_BYTES) / 2 <= Math.min(limit, this.#queueLimit, this.#maxBytes)
    );
  }

  sent(bytes: number, now: number): Mark {
    const before = this.inflightBytes;
    if (before === 0) {
      this.#waitingSince = now;
      this.#stretch = 1;
    }
    this.#sentBytes += bytes + REQUEST_BYTES;
    return { end: this.#sentBytes, inflightBytes: this.inflightBytes, at: now, wasIdle: before <= MIN_BYTES };
  }

  /** Whether a quarter of the window has been sent since the last probe, and is not acknowledged. */
  get isProbeDue(): boolean {
    return this.#sentBytes - Math.max(this.#probedBytes, this.#acknowledgedBytes) >= this.#limit / 4;
  }

  /** Records an empty request, whose answer acknowledges all earlier requests. Returns their end. */
  probed(): number {
    return (this.#probedBytes = this.#sentBytes);
  }

  /** Whether acknowledgements are overdue, so that all requests in flight may be lost. */
  isStalled(now: number): boolean {
    return (
      this.inflightBytes > 0 && now - this.#waitingSince > Math.min(2 * this.#lastDelayMs, this.#electionTimeoutMs)
    );
  }

  /** Records that the transport refused a request because its send queue is full. */
  queueFull(): void {
    if (this.inflightBytes > 0) this.#queueLimit = 0.75 * this.inflightBytes;
  }

  /** Records that the requests up to `end` are no longer on the link. */
  release(end: number, now: number): void {
    if (end <= this.#acknowledgedBytes) return;
    this.#queueLimit += (end - this.#acknowledgedBytes) / 16;
    this.#acknowledgedBytes = end;
    this.#waitingSince = now;
  }

  /**
   * Records that a request has reached the leader, and adapts the limit to the time that this took.
   *
   * @param leaderTime - the leader's clock when it answered. Without it, all delay is blamed on the way to the leader
   */
  acknowledge({ end, inflightBytes, at, wasIdle }: Mark, now: number, leaderTime?: number): void {
    if (end <= this.#acknowledgedBytes) return;
    this.release(end, now);
    const delayMs = (this.#lastDelayMs = Math.max(now - at, 1));
    const oneWayMs = leaderTime === undefined ? undefined : leaderTime - at;
    if (wasIdle || delayMs < this.#baseDelayMs) {
      this.#baseDelayMs = delayMs;
      this.#baseOneWayMs = oneWayMs;
    } else this.#baseOneWayMs ??= oneWayMs;
    const extraMs = delayMs - this.#baseDelayMs;
    const queueMs = oneWayMs === undefined ? extraMs : clamp(oneWayMs - this.#baseOneWayMs!, 0, extraMs);
    const allowedMs = QUEUE_SHARE * this.#electionTimeoutMs;
    const targetMs = this.#baseDelayMs + allowedMs;
    const provenBytes = (inflightBytes / delayMs) * targetMs;
    // A short queue does not lower the limit: the link may be faster than this follower has needed.
    const limit = queueMs > allowedMs ? provenBytes : Math.max(provenBytes, this.#limit);
    this.#limit = clamp(limit, MIN_BYTES, this.#maxBytes);
    this.#stretch = 1 + Math.min(extraMs - queueMs, this.#electionTimeoutMs) / targetMs;
  }
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}
