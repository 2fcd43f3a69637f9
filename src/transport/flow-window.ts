/** The smallest window. It takes a link of 10 Mbit/s a fifth of a second. */
const MIN_BYTES = 1 << 18;

/** How long data may wait in buffers on its way, besides half a round trip: well below an election timeout. */
const QUEUEING_MS = 150;

/**
 * Estimates how many bytes a link delivers within a target delay. A window of that size keeps queues short, and does not
 * slow down a fast or a distant link.
 */
export class WindowSize {
  bytes: number;
  readonly #minBytes: number;
  /** The shortest time that a delivery has taken. */
  #roundTripMs = Infinity;

  constructor(minBytes: number) {
    this.bytes = this.#minBytes = minBytes;
  }

  /** Records how long a delivery took, and how many bytes were in flight when it began, including its own. */
  record(inFlightBytes: number, elapsedMs: number): void {
    const delayMs = Math.max(elapsedMs, 1);
    this.#roundTripMs = Math.min(this.#roundTripMs, delayMs);
    const targetMs = 1.5 * this.#roundTripMs + QUEUEING_MS;
    const fittingBytes = (inFlightBytes * targetMs) / delayMs;
    // Grow by steps: a traffic shaper lets the first bytes pass much faster than the rest.
    this.bytes = Math.max(delayMs > targetMs ? this.#minBytes : this.bytes, Math.min(fittingBytes, 2 * this.bytes));
  }
}

/** A request for a receipt, which the peer answers once it has read everything before it. */
interface Request {
  readonly writtenBytes: number;
  readonly unconfirmedBytes: number;
  readonly at: number;
}

/**
 * Limits the bytes that were written to a connection but not read by the peer. The operating system would accept
 * megabytes, which no heartbeat can overtake. Receipts measure the link.
 */
export class FlowWindow {
  readonly #size = new WindowSize(MIN_BYTES);
  #writtenBytes = 0;
  #confirmedBytes = 0;
  readonly #requests: Request[] = [];

  /** Whether writing must wait for a receipt. */
  get isFull(): boolean {
    return this.#requests.length > 0 && this.#writtenBytes - this.#confirmedBytes >= this.#size.bytes;
  }

  /** Counts a write. Returns whether a receipt is due: four times per window. */
  add(bytes: number): boolean {
    this.#writtenBytes += bytes;
    return this.#writtenBytes - (this.#requests.at(-1)?.writtenBytes ?? this.#confirmedBytes) >= this.#size.bytes / 4;
  }

  /** Records that a receipt was requested for everything written so far. */
  requested(now: number): void {
    const writtenBytes = this.#writtenBytes;
    this.#requests.push({ writtenBytes, unconfirmedBytes: writtenBytes - this.#confirmedBytes, at: now });
  }

  /** Handles the receipt for the oldest request. */
  confirmed(now: number): void {
    const request = this.#requests.shift();
    if (request === undefined) return;
    this.#confirmedBytes = request.writtenBytes;
    this.#size.record(request.unconfirmedBytes, now - request.at);
  }
}
