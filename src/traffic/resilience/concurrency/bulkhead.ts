import { signalOf, type CallOptions, type Policy, type Task } from '../../../core/calls/policy.ts';
import { OverloadedError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { holdRequest } from '../../../core/waiting/index.ts';

/** Options of {@link Bulkhead}. */
export interface BulkheadOptions {
  /** How many calls may be in flight at once. */
  readonly maxConcurrent: number;
  /** How many open calls may have the same key. @defaultValue `maxConcurrent` */
  readonly maxPerKey?: number;
}

/** What {@link Bulkhead.status} returns. */
export interface BulkheadStatus {
  readonly inFlight: number;
  /** How many keys have open calls. */
  readonly keys: number;
  /** How many calls were refused since the bulkhead was created. */
  readonly refused: number;
}

/**
 * Limits the number of concurrent calls, so that one slow dependency or busy customer cannot use up the whole process.
 * Excess calls are refused at once; to queue them, use `RequestScheduler`.
 *
 * O(1). A key is kept only while it has open calls.
 */
export class Bulkhead implements Policy {
  readonly kind = 'concurrency-limit';
  readonly #maxConcurrent: number;
  readonly #maxPerKey: number;
  readonly #perKey = new Map<string, number>();
  #inFlight = 0;
  #refused = 0;

  /** @throws InvalidOptionError */
  constructor(options: BulkheadOptions) {
    checkOptionKeys('Bulkhead', options, 'maxConcurrent maxPerKey');
    const { maxConcurrent, maxPerKey = maxConcurrent } = options;
    this.#maxConcurrent = checkNumber('maxConcurrent', maxConcurrent, { min: 1 });
    this.#maxPerKey = checkNumber('maxPerKey', maxPerKey, { min: 1 });
  }

  /**
   * Starts a call if `maxConcurrent` and `maxPerKey` allow it. If this method returns true, end the call with
   * {@link Bulkhead.leave}.
   */
  enter(key = ''): boolean {
    const keyInFlight = this.#perKey.get(key) ?? 0;
    if (this.#inFlight >= this.#maxConcurrent || keyInFlight >= this.#maxPerKey) {
      this.#refused++;
      return false;
    }
    this.#inFlight++;
    this.#perKey.set(key, keyInFlight + 1);
    return true;
  }

  /** Ends a call. Does nothing if the key has no open call. */
  leave(key = ''): void {
    const remaining = (this.#perKey.get(key) ?? 0) - 1;
    if (remaining < 0) return;
    if (remaining === 0) this.#perKey.delete(key);
    else this.#perKey.set(key, remaining);
    this.#inFlight--;
  }

  /**
   * Runs a task if `maxConcurrent` and `maxPerKey` allow another call.
   *
   * @throws OverloadedError if one of these limits is reached
   * @throws any error that the task throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    const { key = '' } = options ?? {};
    if (!this.enter(key)) {
      if (this.#inFlight >= this.#maxConcurrent) throw new OverloadedError('the bulkhead', this.#maxConcurrent);
      throw new OverloadedError('the bulkhead, for this key,', this.#maxPerKey);
    }
    const release = holdRequest();
    try {
      return await task(signal);
    } finally {
      release();
      this.leave(key);
    }
  }

  /** Returns the numbers of open and refused calls. */
  status(): BulkheadStatus {
    return { inFlight: this.#inFlight, keys: this.#perKey.size, refused: this.#refused };
  }
}
