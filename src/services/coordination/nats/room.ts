import { QuorateError } from '../../../base/core/errors.js';
import type { BucketState } from './bucket.js';

/** How much of a bucket may be filled. The rest is for deletions, and for what other processes write at the same moment. */
const USABLE = 0.9;

/** More than a message takes beside its key and its value. */
const OVERHEAD_BYTES = 256;

/**
 * Keeps a bucket away from its `max_bytes`. There NATS 2.9 takes a small message and drops the oldest ones, although its discard policy
 * says that it should refuse the new one.
 */
export class Room {
  /** Whether the bucket had a limit when it was last seen. */
  #isLimited = false;
  #bytesUnderWay = 0;

  /** Learns whether the bucket has a limit. */
  see(state: BucketState): BucketState {
    this.#isLimited = state.config.max_bytes > 0;
    return state;
  }

  /** Writes so many bytes. With a limit that costs a look. @throws QuorateError with code `store-full` */
  async use<Result>(bytes: number, look: () => Promise<BucketState>, write: () => Promise<Result>): Promise<Result> {
    if (!this.#isLimited) return write();
    const needed = (this.#bytesUnderWay += bytes + OVERHEAD_BYTES);
    try {
      const { config, bytes: used } = await look();
      if (config.max_bytes <= 0 || used + needed <= USABLE * config.max_bytes) return await write();
      const what = `the stream ${config.name} uses ${used} of ${config.max_bytes} bytes, and a tenth must stay free`;
      throw new QuorateError('store-full', `NATS: ${what}; delete keys, or raise its max_bytes`);
    } finally {
      this.#bytesUnderWay -= bytes + OVERHEAD_BYTES;
    }
  }
}
