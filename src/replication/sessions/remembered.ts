import { messagePackCodec } from '../../base/codec/messagepack.js';

/** The result of a command that returned nothing. */
export const NO_RESULT = new Uint8Array(0);

const codec = /* @__PURE__ */ messagePackCodec();

/** A command of a session that was applied or is being applied, and what is remembered of its result. */
export class Remembered {
  readonly sequence: number;
  /** Grows with the place in the log: snapshots hold results in that order. */
  readonly order: number;
  /** How large its result may be, by the limit that held when its turn came. */
  readonly maxResultBytes: number;
  /** Its place among the commands that are being applied; -1 once it has its result. */
  place: number;
  /** `undefined` while nobody has needed the bytes of `#value`. */
  #bytes: Uint8Array | null | undefined = null;
  #value: unknown = undefined;

  constructor(sequence: number, order: number, maxResultBytes: number, place: number) {
    this.sequence = sequence;
    this.order = order;
    this.maxResultBytes = maxResultBytes;
    this.place = place;
  }

  /** What a snapshot has of a command. */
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

  /** The command was applied. */
  keep(bytes: Uint8Array | null): void {
    this.place = -1;
    this.#bytes = bytes;
  }

  /** As `keep`, of a value that never changes and can be encoded. Most are forgotten before anybody needs their bytes. */
  keepValue(value: unknown): void {
    this.place = -1;
    this.#bytes = undefined;
    this.#value = value;
  }
}
