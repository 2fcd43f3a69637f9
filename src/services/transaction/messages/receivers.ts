/** A receiver is slow if its last call took longer than this, in milliseconds. */
const SLOW_MS = 1000;

/** How many slow receivers are remembered. */
const MAX_SLOW = 1000;

interface LastCall {
  readonly tookMs: number;
  readonly hasTimedOut: boolean;
}

/**
 * Tracks how fast the receivers of a message relay respond, so that a slow receiver cannot occupy all of the relay's
 * concurrency slots.
 */
export class ReceiverTracker {
  readonly #concurrency: number;
  readonly #timeoutMs: number;
  /** The number of calls in progress, by receiver. */
  readonly #inFlightCounts = new Map<string, number>();
  /** The slow receivers, each with its last call. `deferred` counts the messages that were delayed since that call. */
  readonly #slowReceivers = new Map<string, LastCall & { deferred: number }>();

  constructor(concurrency: number, timeoutMs: number) {
    this.#concurrency = concurrency;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * How long a message must wait before it asks for a slot again; 0 if it may be sent now.
   *
   * @param takeRetrySlot - tries to take one of the slots for calls that are likely to fail
   */
  delayMs(receiver: string, takeRetrySlot: () => boolean): number {
    const slow = this.#slowReceivers.get(receiver);
    if (slow === undefined) return 0;
    if (slow.hasTimedOut) return takeRetrySlot() ? 0 : this.#timeoutMs;
    // Divide the slots evenly among the busy receivers, and keep one share free for the others.
    const share = Math.max(Math.floor(this.#concurrency / (this.#inFlightCounts.size + 1)), 1);
    if ((this.#inFlightCounts.get(receiver) ?? 0) < share || this.#hasSpareSlot(receiver, share)) return 0;
    // Stagger the delayed messages at the rate at which this receiver handles them. If all became due at once, most
    // would be delayed again, leaving slots idle in between.
    return slow.tookMs / share + (((slow.deferred++ * slow.tookMs) / share) % this.#timeoutMs);
  }

  /** Whether a receiver may take one of the slots that remain because the shares are rounded down. */
  #hasSpareSlot(receiver: string, share: number): boolean {
    if (this.#inFlightCounts.size === 1 || this.#inFlightCounts.get(receiver) !== share) return false;
    const used = [...this.#inFlightCounts.values()].reduce((sum, calls) => sum + calls);
    return used >= share * this.#inFlightCounts.size && used < this.#concurrency - share;
  }

  begin(receiver: string): void {
    this.#inFlightCounts.set(receiver, (this.#inFlightCounts.get(receiver) ?? 0) + 1);
  }

  end(receiver: string, call: LastCall): void {
    const calls = this.#inFlightCounts.get(receiver)! - 1;
    if (calls === 0) this.#inFlightCounts.delete(receiver);
    else this.#inFlightCounts.set(receiver, calls);
    this.#slowReceivers.delete(receiver);
    if (call.hasTimedOut || call.tookMs > SLOW_MS) this.#slowReceivers.set(receiver, { ...call, deferred: 0 });
    if (this.#slowReceivers.size > MAX_SLOW) this.#slowReceivers.delete(this.#slowReceivers.keys().next().value!);
  }
}
