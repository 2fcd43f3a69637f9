import { OverloadedError } from '../../core/errors.ts';

const MAX_ITEMS = 100_000;

/**
 * Limits the number and total size of the jobs or records that callers have submitted and that the engine has not yet
 * acknowledged.
 */
export class SendBuffer {
  readonly #noun: string;
  readonly #maxMib: number;
  #items = 0;
  #bytes = 0;

  constructor(noun: 'jobs' | 'records', maxMib: number) {
    this.#noun = noun;
    this.#maxMib = maxMib;
  }

  /**
   * Throws if the buffer is full. It throws synchronously, so that a burst of calls does not keep rejected items in
   * memory.
   *
   * @throws OverloadedError
   */
  checkCapacity(): void {
    if (this.#items < MAX_ITEMS && this.#bytes < this.#maxMib * 1024 ** 2) return;
    throw new OverloadedError(
      `the buffer of unsent ${this.#noun}`,
      `${MAX_ITEMS} ${this.#noun} or ${this.#maxMib} MiB`,
    );
  }

  /** Counts items against the limits until `sent` resolves. */
  async hold(items: number, bytes: number, sent: Promise<void>): Promise<void> {
    this.count(items, bytes);
    await sent;
    this.count(-items, -bytes);
  }

  /** Adds to the buffer's usage. Negative numbers release capacity. */
  count(items: number, bytes: number): void {
    this.#items += items;
    this.#bytes += bytes;
  }
}

/**
 * Makes one request for several callers, and aborts it once all of them have given up.
 *
 * @param waits - one promise per caller, which rejects when that caller gives up
 */
export function shareRequest<Result>(
  waits: readonly Promise<unknown>[],
  request: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  let waiting = waits.length;
  const onCallerGaveUp = (): void => {
    if (--waiting === 0) controller.abort();
  };
  for (const wait of waits) wait.catch(onCallerGaveUp);
  return request(controller.signal);
}
