import { fromBase64, toBase64 } from '../../../base/core/binary-text.js';
import { encoder } from '../../../base/core/utf8.js';
import { decoder, StoredEntry } from '../entry.js';
import type { KeyValue } from './answers.js';

/** Some keys, as etcd says it: from the first one to the one after the last. */
interface KeyRange {
  readonly key: string;
  readonly range_end: string;
}

/** Of the entries in a range, the one that was written last. */
export const NEWEST = { sort_target: 'MOD', sort_order: 'DESCEND', limit: 1 };

/** The keys of a store among those of etcd: all begin with a text of their own. */
export class Keys {
  readonly #begin: string;

  constructor(begin: string) {
    this.#begin = begin;
  }

  /** A key in base64. */
  encode(key: string): string {
    return toBase64(this.#begin + key);
  }

  /** The first key that comes after another one. */
  after(key: string): string {
    return this.encode(`${key}\0`);
  }

  entry({ key, value = '', mod_revision }: KeyValue): StoredEntry {
    return new StoredEntry(this.decode(key), fromBase64(value), BigInt(mod_revision));
  }

  decode(key: string): string {
    return decoder.decode(fromBase64(key)).slice(this.#begin.length);
  }

  startingWith(prefix: string): KeyRange {
    const end = encoder.encode(this.#begin + prefix);
    if (end.length === 0) return { key: 'AA==', range_end: 'AA==' }; // all keys
    end[end.length - 1]!++; // no byte of UTF-8 is the highest one
    return { key: this.encode(prefix), range_end: toBase64(end) };
  }
}
