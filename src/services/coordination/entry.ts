import { encoder } from '../../core/utf8.ts';

/**
 * A key with its value and revision. `JSON.stringify` writes `key`, `text` and `revision`, the revision as a string.
 */
export interface Entry {
  readonly key: string;
  /** The revision of the last write of this key. */
  readonly revision: bigint;
  /** The value as a string. Bytes that are not UTF-8 become U+FFFD. */
  readonly text: string;
  /** The value as bytes: a copy. */
  readonly bytes: Uint8Array;
}

/** A UTF-8 decoder that keeps a leading byte order mark, since the mark is part of the key or value. */
export const decoder: { decode(bytes?: Uint8Array): string } = /* @__PURE__ */ new TextDecoder('utf-8', {
  ignoreBOM: true,
});

/**
 * The {@link Entry} that an engine returns. It does not copy the bytes, so do not change them afterwards.
 *
 * @group Inner
 */
export class StoredEntry implements Entry {
  readonly key: string;
  readonly revision: bigint;
  readonly #value: string | Uint8Array;

  constructor(key: string, value: string | Uint8Array, revision: bigint) {
    this.key = key;
    this.revision = revision;
    this.#value = value;
  }

  get text(): string {
    return typeof this.#value === 'string' ? this.#value : decoder.decode(this.#value);
  }

  get bytes(): Uint8Array {
    return typeof this.#value === 'string' ? encoder.encode(this.#value) : new Uint8Array(this.#value);
  }

  /** Returns the entry with its revision as a string, since JSON has no `bigint`. */
  toJSON(): { readonly key: string; readonly text: string; readonly revision: string } {
    return { key: this.key, text: this.text, revision: String(this.revision) };
  }
}
