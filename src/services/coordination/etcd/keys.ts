import { toBase64 } from '../../../core/binary-text.ts';
import { encoder } from '../../../core/utf8.ts';
import { decoder, StoredEntry } from '../entry.ts';
import type { KeyValue } from './responses.ts';

/** A key range in etcd's format. `range_end` is exclusive. */
interface KeyRange {
  readonly key: string;
  readonly range_end: string;
}

/** Range options that select the most recently written entry. */
export const NEWEST = { sort_target: 'MOD', sort_order: 'DESCEND', limit: 1 };

/** Maps store keys to etcd keys and back, by adding and removing the store's prefix. */
export class EtcdKeyCodec {
  readonly #namespace: string;

  constructor(namespace: string) {
    this.#namespace = namespace;
  }

  /** Returns the prefixed key in base64. */
  encode(key: string): string {
    return toBase64(this.#namespace + key);
  }

  /** Returns the smallest key after `key`, encoded. */
  after(key: string): string {
    return this.encode(`${key}\0`);
  }

  entry({ key, value = '', mod_revision }: KeyValue): StoredEntry {
    return new StoredEntry(this.decode(key), Uint8Array.fromBase64(value), BigInt(mod_revision));
  }

  decode(key: string): string {
    return decoder.decode(Uint8Array.fromBase64(key)).slice(this.#namespace.length);
  }

  startingWith(prefix: string): KeyRange {
    const end = encoder.encode(this.#namespace + prefix);
    // `AA==` is a NUL byte in base64. With NUL as both bounds, etcd selects all keys.
    if (end.length === 0) return { key: 'AA==', range_end: 'AA==' };
    end[end.length - 1]!++; // cannot overflow: UTF-8 never contains 0xFF
    return { key: this.encode(prefix), range_end: toBase64(end) };
  }
}
