/**
 * Flow control for a primary's updates, which are the encoded changes of the commands that it ran. An epoch is one
 * member's period as the primary.
 */
import { isQuorateError } from '../../../core/errors.ts';
import { proposalLostError, replacedError } from '../../../host/log/log-errors.ts';
import type { CommandAnswer } from '../call-result.ts';
import { encodePart } from './update.ts';

const WINDOW_BYTES = 4 * 1024 ** 2;

/**
 * Adaptive size limits for proposals. They shrink when the log refuses an entry, since not all logs publish their
 * limits.
 */
export class ProposalLimits {
  /** The maximum size of one entry. */
  partBytes = 1024 ** 2;
  /** The maximum total size of uncommitted entries. */
  windowBytes = WINDOW_BYTES;
}

/** The limits never shrink below this size. */
const MIN_BYTES = 128;

/** Options of an {@link UpdateSender}. */
export interface UpdateSenderOptions {
  readonly epoch: number;
  readonly sizes: ProposalLimits;
  readonly propose: (entry: Uint8Array) => Promise<CommandAnswer>;
  /** Called when a part is committed, which frees capacity. */
  readonly drained: () => void;
  /**
   * Called when proposing the part with this sequence number fails. The part may still be applied. Parts are applied
   * strictly in order, so all later parts are lost if this part is lost.
   */
  readonly failed: (reason: unknown, sequence: number) => void;
}

/** Splits the updates of an epoch into parts, and proposes them in order, a few megabytes at a time. */
export class UpdateSender {
  readonly #options: UpdateSenderOptions;
  /** The parts that were not proposed yet. */
  #waiting: Uint8Array[] = [];
  #sequence = 0;
  #inFlightBytes = 0;

  constructor(options: UpdateSenderOptions) {
    this.#options = options;
  }

  /** Whether another update may be added. */
  get hasCapacity(): boolean {
    return this.#waiting.length === 0 && this.#inFlightBytes < this.#options.sizes.windowBytes;
  }

  /** Queues an update for {@link send}. Returns the sequence number of its last part. */
  add(update: Uint8Array): number {
    const { epoch, sizes } = this.#options;
    sizes.windowBytes = Math.min(sizes.windowBytes + MIN_BYTES, WINDOW_BYTES); // additive increase after an overload
    for (let at = 0; at < update.length; at += sizes.partBytes) {
      const bytes = update.subarray(at, at + sizes.partBytes);
      this.#waiting.push(
        encodePart({ epoch, sequence: ++this.#sequence, isLast: at + bytes.length === update.length, bytes }),
      );
    }
    return this.#sequence;
  }

  /** Proposes as many queued parts as fit into the window. */
  send(): void {
    const { windowBytes } = this.#options.sizes;
    while (this.#waiting.length > 0) {
      if (this.#inFlightBytes > 0 && this.#inFlightBytes + this.#waiting[0]!.length > windowBytes) return;
      const sequence = this.#sequence - this.#waiting.length + 1;
      void this.#propose(this.#waiting.shift()!, sequence);
    }
  }

  async #propose(entry: Uint8Array, sequence: number): Promise<void> {
    const { propose, drained, failed } = this.#options;
    const inFlightBytes = (this.#inFlightBytes += entry.length);
    try {
      // Any other answer means that this entry was not applied. `proposalLostError` still has an unknown outcome: if
      // the entry was forwarded through another member, a duplicate may have taken effect.
      if ((await propose(entry)).type !== 'done') throw proposalLostError();
    } catch (error) {
      this.#waiting = [];
      return failed(this.#adaptLimits(error, entry.length, inFlightBytes), sequence);
    }
    this.#inFlightBytes -= entry.length;
    this.send();
    drained();
  }

  /** Shrinks the limits if the log refused an entry, and returns the error for callers. */
  #adaptLimits(error: unknown, bytes: number, inFlightBytes: number): unknown {
    const { sizes } = this.#options;
    if (isQuorateError(error, 'overloaded'))
      sizes.windowBytes = Math.min(sizes.windowBytes, Math.max(inFlightBytes >> 1, MIN_BYTES));
    if (!isQuorateError(error, 'too-large') || bytes < 2 * MIN_BYTES) return error;
    sizes.partBytes = Math.min(sizes.partBytes, bytes >> 1);
    // Smaller parts may fit, so return an error on which callers retry.
    return replacedError();
  }
}
