/** The two ways in which a shard map divides keys among shards: by hash and by key range. */
import { compareBytes } from '../../core/bytes.ts';
import { countWhile } from '../../core/collections/search.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { bytesOf, hashKey32, type KeyLike } from '../key.ts';

/** A range of keys from `start` (inclusive) to `end` (exclusive). If `end` is null, the range has no upper bound. */
export interface KeyRange {
  readonly start: string;
  readonly end: string | null;
}

/** Divides keys among shards. Each shard has an index, which splits and merges can shift, and a stable id. */
export type Partition = HashPartition | RangePartition;

/** The maximum number of shards in a map. */
export const MAX_SHARDS = 65_536;
/** The maximum length of a split key, in UTF-16 code units. */
const MAX_SPLIT_KEY_LENGTH = 4096;

/** Shard i owns the part of the hash space from i/count to (i + 1)/count. */
export class HashPartition {
  readonly count: number;
  readonly seed: number;
  readonly by = 'hash';

  constructor(count: number, seed: number) {
    this.count = count;
    this.seed = seed;
  }

  indexOfKey(key: KeyLike): number {
    return Math.floor((hashKey32(key, this.seed) / 2 ** 32) * this.count);
  }

  indexOfId(id: number): number | undefined {
    return Number.isInteger(id) && id >= 0 && id < this.count ? id : undefined;
  }

  idAt(index: number): number {
    return index;
  }

  rangeAt(_index: number): null {
    return null;
  }

  equals(other: Partition): boolean {
    return other.by === 'hash' && other.count === this.count && other.seed === this.seed;
  }
}

/** Shard i has the keys from `starts[i]` up to the next start. The first start is the empty key. */
export class RangePartition {
  readonly starts: readonly string[];
  readonly ids: readonly number[];
  /** The id for the next new shard. Ids are never reused, so a stale id cannot refer to another shard. */
  readonly nextId: number;
  readonly by = 'range';
  readonly count: number;
  readonly #encodedStarts: readonly Uint8Array[];
  /**
   * Maps shard ids to indexes. Built lazily at the second lookup, since for a single lookup a linear scan is as fast as
   * building the map.
   */
  #indexes: ReadonlyMap<number, number> | undefined;
  #hasHadLookup = false;

  constructor(
    starts: readonly string[],
    ids: readonly number[],
    nextId: number,
    encoded: readonly Uint8Array[] = starts.map(encode),
  ) {
    this.starts = starts;
    this.ids = ids;
    this.nextId = nextId;
    this.count = starts.length;
    this.#encodedStarts = encoded;
  }

  /** Splits the range at `index` in two. The second begins at the key `at`. */
  split(index: number, at: string): RangePartition {
    return new RangePartition(
      this.starts.toSpliced(index + 1, 0, at),
      this.ids.toSpliced(index + 1, 0, this.nextId),
      this.nextId + 1,
      this.#encodedStarts.toSpliced(index + 1, 0, encode(at)),
    );
  }

  /** Merges the range at `index` with the next. */
  merge(index: number): RangePartition {
    return new RangePartition(
      this.starts.toSpliced(index + 1, 1),
      this.ids.toSpliced(index + 1, 1),
      this.nextId,
      this.#encodedStarts.toSpliced(index + 1, 1),
    );
  }

  /** The last shard that starts at the key or before it. */
  indexOfKey(key: KeyLike): number {
    if (typeof key === 'number' || typeof key === 'bigint')
      throw new InvalidOptionError(
        'key',
        key,
        'a string or bytes in a map by range; pad numbers, since "10" sorts before "9"',
      );
    const bytes = bytesOf(key);
    return countWhile(this.count - 1, (at) => compareBytes(this.#encodedStarts[at + 1]!, bytes) <= 0);
  }

  indexOfId(id: number): number | undefined {
    if (this.#hasHadLookup) {
      this.#indexes ??= new Map(this.ids.map((shardId, index) => [shardId, index]));
      return this.#indexes.get(id);
    }
    this.#hasHadLookup = true;
    const index = this.ids.indexOf(id);
    return index < 0 ? undefined : index;
  }

  idAt(index: number): number {
    return this.ids[index]!;
  }

  rangeAt(index: number): KeyRange {
    return { start: this.starts[index]!, end: this.starts[index + 1] ?? null };
  }

  equals(other: Partition): boolean {
    if (other.by === 'hash' || other.count !== this.count) return false;
    return this.starts.every((start, i) => start === other.starts[i] && this.ids[i] === other.ids[i]);
  }
}

/** Encodes a range's start key as UTF-8. The bytes are copied, because `bytesOf` may return a shared buffer. */
function encode(start: string): Uint8Array {
  return bytesOf(start).slice();
}

/** Compares keys by their UTF-8 bytes. This equals code point order, on every platform. */
export function compareKeys(a: string, b: string): number {
  return compareBytes(bytesOf(a).slice(), bytesOf(b));
}

/** Whether a key may divide ranges. A lone surrogate may not, since it is encoded like U+FFFD. */
export function isSplitKey(key: unknown): key is string {
  return typeof key === 'string' && key !== '' && key.length <= MAX_SPLIT_KEY_LENGTH && key.isWellFormed();
}

/** Checks that a key can be a boundary between ranges, and returns it. @throws InvalidOptionError */
export function checkSplitKey(name: string, key: string): string {
  if (isSplitKey(key)) return key;
  throw new InvalidOptionError(
    name,
    key,
    `a string of 1 to ${MAX_SPLIT_KEY_LENGTH} characters without lone surrogates`,
  );
}
