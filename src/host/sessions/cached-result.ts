/** A client session caches each command's result, so that a retry gets the same result without being applied again. */
import { messagePackCodec } from '../../core/codec/messagepack.ts';

/** The result of a command that returned nothing. */
export const NO_RESULT = new Uint8Array(0);

const codec = /* @__PURE__ */ messagePackCodec();

/** The cached result of a session's command that was applied or is being applied. */
export class CachedResult {
  readonly sequence: number;
  /** A counter that orders cached results by their commands' log positions. Snapshots store results in this order. */
  readonly order: number;
  /** The size limit for the result, as of the command's log index. */
  readonly maxResultBytes: number;
  /** The command's index in the batch that is being applied; -1 once the result is known. */
  batchIndex: number;
  /** The encoded result; `undefined` until `#value` is lazily encoded. */
  #bytes: Uint8Array | null | undefined = null;
  #value: unknown = undefined;

  constructor(sequence: number, order: number, maxResultBytes: number, batchIndex: number) {
    this.sequence = sequence;
    this.order = order;
    this.maxResultBytes = maxResultBytes;
    this.batchIndex = batchIndex;
  }

  /** Restores a cached result from a snapshot. */
  static fromSnapshot(sequence: number, order: number, bytes: Uint8Array | null): CachedResult {
    const cached = new CachedResult(sequence, order, 0, -1);
    cached.#bytes = bytes;
    return cached;
  }

  /**
   * The encoded result, or {@link NO_RESULT} if the command returned nothing. `null` if the result was too large or
   * could not be encoded.
   */
  get bytes(): Uint8Array | null {
    if (this.#bytes === undefined) this.#bytes = codec.encode(this.#value);
    return this.#bytes;
  }

  /** Stores the encoded result of the applied command. */
  setBytes(bytes: Uint8Array | null): void {
    this.batchIndex = -1;
    this.#bytes = bytes;
  }

  /**
   * Stores an immutable, encodable result without encoding it. Most results are evicted before their bytes are needed.
   */
  setValue(value: unknown): void {
    this.batchIndex = -1;
    this.#bytes = undefined;
    this.#value = value;
  }
}
