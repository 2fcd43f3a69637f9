import { messagePackCodec } from '../../base/codec/messagepack.js';

/** The result of a command that returned nothing. */
export const NO_RESULT = new Uint8Array(0);

const codec = /* @__PURE__ */ messagePackCodec();

/** The cached result of a session's command that was applied or is being applied. */
export class Remembered {
  readonly sequence: number;
  /** Increases with the log index. Snapshots store results in this order. */
  readonly order: number;
  /** The size limit for the result, as of the command's log index. */
  readonly maxResultBytes: number;
  /** The command's index in the batch that is being applied; -1 once the result is known. */
  place: number;
  /** The encoded result; `undefined` until `#value` is lazily encoded. */
  #bytes: Uint8Array | null | undefined = null;
  #value: unknown = undefined;

  constructor(sequence: number, order: number, maxResultBytes: number, place: number) {
    this.sequence = sequence;
    this.order = order;
    this.maxResultBytes = maxResultBytes;
    this.place = place;
  }

  /** Restores a cached result from a snapshot. */
  static of(sequence: number, order: number, bytes: Uint8Array | null): Remembered {
    const remembered = new Remembered(sequence, order, 0, -1);
    remembered.#bytes = bytes;
    return remembered;
  }

  /** The bytes of the result, or {@link NO_RESULT}; `null` when it cannot be kept. */
  get bytes(): Uint8Array | null {
    if (this.#bytes === undefined) this.#bytes = codec.encode(this.#value);
    return this.#bytes;
  }

  /** Stores the encoded result of the applied command. */
  keep(bytes: Uint8Array | null): void {
    this.place = -1;
    this.#bytes = bytes;
  }

  /**
   * Stores an immutable, encodable result without encoding it. Most results are evicted before their bytes are needed.
   */
  keepValue(value: unknown): void {
    this.place = -1;
    this.#bytes = undefined;
    this.#value = value;
  }
}
