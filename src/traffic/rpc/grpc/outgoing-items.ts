import type { Report } from '../../../base/core/report.js';
import type { OutgoingCall } from '../outgoing-call.js';

/** How many bytes of a stream are kept for another attempt, and what each item counts besides its bytes. */
const [MAX_KEPT_BYTES, ITEM_BYTES] = [256 << 10, 64];

/**
 * What a client streams, for all attempts of a call. gRPC sends items before it knows that the server takes the call, so the first ones are
 * kept. Beyond the limit the call counts as taken, and is not repeated.
 */
export class OutgoingItems {
  readonly #items: AsyncIterable<unknown> | Iterable<unknown>;
  readonly #encode: (item: unknown) => Uint8Array;
  readonly #call: OutgoingCall;
  /** As promises, since an attempt may end while it waits for an item. */
  readonly #kept: Promise<Uint8Array | undefined>[] = [];
  #keptBytes = 0;
  /** `undefined` before the first item is asked for, and after the last. */
  #iterator: AsyncIterator<unknown> | Iterator<unknown> | undefined;

  constructor(items: unknown, encode: (item: unknown) => Uint8Array, call: OutgoingCall) {
    this.#items = items as AsyncIterable<unknown>;
    this.#encode = encode;
    this.#call = call;
  }

  /** The bytes of an item; `undefined` after the last. Each attempt asks in turn, from 0. @throws what the source or the codec throws */
  at(index: number): Promise<Uint8Array | undefined> {
    const kept = this.#kept[index];
    if (kept !== undefined) return kept;
    const next = this.#next();
    if (this.#call.isTaken) this.#kept.length = 0;
    else this.#kept.push(next);
    return next;
  }

  /** The call is over. Does not wait for the source: a generator that is stuck ends when it goes on. */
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
      if ((this.#keptBytes += ITEM_BYTES + bytes.length) > MAX_KEPT_BYTES) this.#call.isTaken = true;
      return bytes;
    } catch (error) {
      this.#call.isTaken = true; // another server would not mend it
      throw error;
    }
  }
}
