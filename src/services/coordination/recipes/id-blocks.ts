import { describeValue, MalformedError, OverloadedError, QuorateError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { unlessAborted, whileHeld } from '../../../base/waiting/index.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { checkName } from '../checks.js';
import { unlessRefused } from '../errors.js';
import type { CoordinationStore } from '../store.js';
import { signalOf } from '../waits.js';

/** Options of {@link IdBlocks}. */
export interface IdBlocksOptions {
  /**
   * How many numbers a block has; 1 to 1,000,000,000. More need the store less often, and leave larger gaps when a process ends.
   *
   * @defaultValue 1000
   */
  readonly size?: number;
  /** The first number of all. @defaultValue 1 */
  readonly first?: number;
}

/** Numbers that belong to one process: from `first` to `last`, with both. */
export interface IdBlock {
  readonly first: number;
  readonly last: number;
}

/**
 * Numbers that are given once, whatever process asks. Each process takes a block of them at a time, so most calls of `next` need no request.
 * They rise in each process, not across processes, and some are never given.
 */
export class IdBlocks {
  readonly #store: CoordinationStore;
  readonly #key: string;
  readonly #size: number;
  readonly #first: number;
  /** The end of the last block that this process took. */
  #end = 0;
  #block: IdBlock = { first: 1, last: 0 };
  #refilling: Promise<void> | null = null;

  /** @throws InvalidOptionError */
  constructor(store: CoordinationStore, name: string, options: IdBlocksOptions = {}) {
    const { size = 1000, first = 1 } = checkOptionKeys('IdBlocks', checkOptions('options', options), 'size first');
    this.#store = store;
    this.#key = `ids/${checkName(name)}`;
    this.#size = checkNumber('size', size, { min: 1, max: 1_000_000_000 });
    this.#first = checkNumber('first', first, { min: 0 });
  }

  /**
   * The next number.
   *
   * @throws what {@link IdBlocks.take} throws, when the block is used up
   */
  async next(options?: CallOptions): Promise<number> {
    const signal = signalOf('next', options);
    for (;;) {
      const { first, last } = this.#block;
      if (first <= last) {
        this.#block = { first: first + 1, last };
        return first;
      }
      await unlessAborted((this.#refilling ??= this.#refill()), signal); // other callers go on waiting
    }
  }

  async #refill(): Promise<void> {
    try {
      this.#block = await this.take();
    } finally {
      this.#refilling = null;
    }
  }

  /**
   * Takes a whole block.
   *
   * @throws QuorateError with code `unavailable` or `timeout` when the engine does not answer: call it again, no number is given twice
   * @throws QuorateError with code `went-back` when the store has lost numbers that it gave
   * @throws OverloadedError at the end of all numbers
   */
  async take(options?: CallOptions): Promise<IdBlock> {
    return whileHeld(this.#store.clock, this.#take({ signal: signalOf('take', options) }));
  }

  async #take(options: CallOptions): Promise<IdBlock> {
    for (;;) {
      const entry = await this.#store.get(this.#key, options);
      const first = Math.max(this.#first, entry === null ? 0 : this.#parse(entry.text));
      if (first < this.#end) throw this.#wentBack(first);
      const end = first + this.#size;
      if (end > Number.MAX_SAFE_INTEGER) throw new OverloadedError(this.#key, Number.MAX_SAFE_INTEGER);
      const put = this.#store.put(this.#key, `${end}`, { ...options, ifRevision: entry?.revision ?? 0n });
      if ((await unlessRefused('conflict', put)) === null) continue; // another process was faster
      this.#end = Math.max(this.#end, end);
      return { first, last: end - 1 };
    }
  }

  #parse(text: string): number {
    if (/^\d{1,16}$/.test(text) && Number(text) <= Number.MAX_SAFE_INTEGER) return Number(text);
    throw new MalformedError(`the key ${this.#key} holds ${describeValue(text)}, which is not the next free number`);
  }

  #wentBack(first: number): QuorateError {
    const what = `${this.#store.engine} gives numbers of ${this.#key} again: it is at ${first}, and was at ${this.#end}`;
    return new QuorateError('went-back', `${what}; pass a \`first\` above all numbers that were given`);
  }
}
