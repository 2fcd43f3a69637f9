import type { Report } from '../../../core/report.ts';
import type { OutgoingCall } from '../outgoing-call.ts';

/** The size of the retry buffer, and the overhead charged per item. */
const [MAX_BUFFERED_BYTES, ITEM_BYTES] = [256 << 10, 64];

/**
 * The input stream of a call, shared by all its attempts. gRPC sends items before the server has accepted the call, so
 * the first items are buffered for retries. Once the buffer overflows, `call.isTaken` is set, which rules out further
 * retries.
 */
export class OutgoingItems {
  readonly #items: AsyncIterable<unknown> | Iterable<unknown>;
  readonly #encode: (item: unknown) => Uint8Array;
  readonly #call: OutgoingCall;
  /**
   * The items kept for retries. They are stored as promises, so that an item that is still pending when an attempt
   * fails goes to the next attempt.
   */
  readonly #buffer: Promise<Uint8Array | undefined>[] = [];
  #bufferedBytes = 0;
  /** `undefined` before the first item is asked for, and after the last. */
  #iterator: AsyncIterator<unknown> | Iterator<unknown> | undefined;

  constructor(items: unknown, encode: (item: unknown) => Uint8Array, call: OutgoingCall) {
    this.#items = items as AsyncIterable<unknown>;
    this.#encode = encode;
    this.#call = call;
  }

  /**
   * Returns an encoded item, or `undefined` after the last. Each attempt must read in order from 0.
   *
   * @throws any error from the source or the codec
   */
  at(index: number): Promise<Uint8Array | undefined> {
    const buffered = this.#buffer[index];
    if (buffered !== undefined) return buffered;
    const next = this.#next();
    if (this.#call.isTaken) this.#buffer.length = 0;
    else this.#buffer.push(next);
    return next;
  }

  /** Closes the source without waiting for it, because a blocked generator only finishes once it resumes. */
  close(report: Report): void {
    new Promise((resolve) => resolve(this.#iterator?.return?.())).catch(report);
  }

  async #next(): Promise<Uint8Array | undefined> {
    const items = this.#items;
    try {
      this.#iterator ??= Symbol.asyncIterator in items ? items[Symbol.asyncIterator]() : items[Symbol.iterator]();
      const next = await this.#iterator.next();
      if (next.done === true) return (this.#iterator = undefined);
      const bytes = this.#encode(next.value);
      if ((this.#bufferedBytes += ITEM_BYTES + bytes.length) > MAX_BUFFERED_BYTES) this.#call.isTaken = true;
      return bytes;
    } catch (error) {
      this.#call.isTaken = true; // retrying on another server would not help
      throw error;
    }
  }
}
