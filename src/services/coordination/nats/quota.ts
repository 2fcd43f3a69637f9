import { QuorateError } from '../../../core/errors.ts';
import type { BucketState } from './bucket.ts';

/**
 * The fraction of a bucket that may be filled. The rest is reserved for deletions and for concurrent writes by other
 * processes.
 */
const USABLE_FRACTION = 0.9;

/** An upper bound on a message's size beyond its key and value. */
const OVERHEAD_BYTES = 256;

/**
 * Keeps a bucket below its `max_bytes`. At that limit, NATS 2.9 accepts a small message and drops the oldest messages,
 * even though the discard policy says to reject the new one.
 */
export class BucketQuota {
  /** Whether the bucket had a limit when it was last seen. */
  #isLimited = false;
  #bytesInFlight = 0;

  /** Records whether the bucket has a limit. */
  observe(state: BucketState): BucketState {
    this.#isLimited = state.config.max_bytes > 0;
    return state;
  }

  /**
   * Runs a write if its bytes fit. If the bucket has a limit, this costs an extra request.
   *
   * @throws QuorateError with code `store-full`
   */
  async use<Result>(
    bytes: number,
    readState: () => Promise<BucketState>,
    write: () => Promise<Result>,
  ): Promise<Result> {
    if (!this.#isLimited) return write();
    const needed = (this.#bytesInFlight += bytes + OVERHEAD_BYTES);
    try {
      const { config, bytes: used } = await readState();
      if (config.max_bytes <= 0 || used + needed <= USABLE_FRACTION * config.max_bytes) return await write();
      const problem = `the stream ${config.name} uses ${used} of ${config.max_bytes} bytes, and a tenth must stay free`;
      throw new QuorateError('store-full', `NATS: ${problem}; raise its max_bytes, or delete large values`);
    } finally {
      this.#bytesInFlight -= bytes + OVERHEAD_BYTES;
    }
  }
}
