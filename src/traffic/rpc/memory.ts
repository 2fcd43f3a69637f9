import { evictOldest } from '../../base/collections/evict.js';
import type { Clock } from '../../base/core/clock.js';
import { crc32 } from '../../base/core/crc32.js';
import type { QuorateError } from '../../base/core/errors.js';
import { RequestError } from '../../io/requests/request.js';
import { Budget, SMALL_BYTES, type Holder } from './budget.js';

/** The size of each budget of a server. */
export const BUDGET_BYTES = 256 << 20;

const MAX_REQUESTS = 1000;
const MAX_KEY_BYTES = 512;

/** The memory that the calls of a server share for their large messages. */
export class Memory {
  readonly receiving: Budget;
  /** Separate from `receiving`, since a call waits for it while it holds room there. */
  readonly decompressing: Budget;
  readonly sending: Budget;
  readonly answerSizes = new AnswerSizes();
  /** The most room that one request reserves. */
  readonly maxRequestBytes: number;

  constructor(clock: Clock, maxBytes = BUDGET_BYTES) {
    this.receiving = new Budget(maxBytes, clock);
    this.decompressing = new Budget(maxBytes, clock);
    this.sending = new Budget(maxBytes, clock);
    this.maxRequestBytes = maxBytes / 4;
  }
}

/** The room for the message that a call is reading. */
export class InputRoom implements Holder {
  readonly connection: object;
  isReserved = false;
  readonly #memory: Memory;
  readonly #onStalled: (error: QuorateError) => void;

  constructor(memory: Memory, connection: object, onStalled: (error: QuorateError) => void) {
    this.connection = connection;
    this.#memory = memory;
    this.#onStalled = onStalled;
  }

  /** Waits for room, or for `release`. A message that waits still fills the buffers of its stream, so their number has a limit. */
  async reserve(step: 'receiving' | 'decompressing', bytes: number): Promise<void> {
    const budget = this.#memory[step];
    if (budget.hasLongQueue(this)) throw buffersFull('too many large messages wait to be read');
    await budget.reserve(this, Math.min(bytes, this.#memory.maxRequestBytes));
    this.isReserved = true;
  }

  moved(bytes: number): void {
    this.#memory.receiving.moved(this, bytes);
  }

  stalled(): void {
    this.#onStalled(buffersFull('a large request made no progress'));
  }

  release(): void {
    this.isReserved = false;
    this.#memory.receiving.release(this);
    this.#memory.decompressing.release(this);
  }
}

/** The error of a call that is ended for lack of memory. */
export function buffersFull(what: string): QuorateError {
  return new RequestError('overloaded', `the message buffers of the server are full, and ${what}; try again later`);
}

/** Remembers which requests got large answers, so that the same request can wait for room before its handler runs. */
export class AnswerSizes {
  /** The size of the last large answer. */
  last = 0;
  readonly #sizes = new Map<string, number>();

  /** The size of the last answer to a request, if it was large. */
  get(key: string): number | undefined {
    return this.#sizes.size === 0 ? undefined : this.#sizes.get(key);
  }

  set(key: string, bytes: number): void {
    if (this.#sizes.size > 0) this.#sizes.delete(key);
    if (bytes <= SMALL_BYTES) return;
    evictOldest(this.#sizes.set(key, bytes), MAX_REQUESTS);
    this.last = bytes;
  }
}

/** The key of a request in {@link AnswerSizes}. */
export function keyOf(path: string, message: Uint8Array): string {
  return `${path} ${crc32(message.subarray(0, MAX_KEY_BYTES))}`;
}
