/** The in-memory index of the file journal. */
import { countWhile } from '../../core/collections/search.ts';

const MISSING = -1;
const MIN_CAPACITY = 16;

/**
 * Maps a group's log indexes to journal positions, using twelve bytes per entry. Indexes are contiguous and positions
 * increase with them, because overwriting an entry discards all later entries. Records with index 0 use a separate
 * table, numbered in append order.
 */
export class EntryTable {
  #positions = new Float64Array(0);
  #sizes = new Uint32Array(0);
  /** Slot of the first entry. */
  #start = 0;
  #count = 0;
  #first = 1;
  /** Whether a snapshot shares the arrays, in which case filled slots must not be overwritten. */
  #isShared = false;

  /** The index of the first entry; meaningless if the table is empty. */
  get first(): number {
    return this.#first;
  }

  /** Index of the last entry; below {@link EntryTable.first} when there is none. */
  get last(): number {
    return this.#first + this.#count - 1;
  }

  /** Position of an entry in the journal; -1 when it is not there. */
  positionOf(index: number): number {
    if (index < this.#first || index > this.last) return MISSING;
    return this.#positions[this.#start + index - this.#first] ?? MISSING;
  }

  /** The frame size of an existing entry. */
  sizeOf(index: number): number {
    return this.#sizes[this.#start + index - this.#first] ?? 0;
  }

  /** Whether an entry with this index would leave no gap. */
  accepts(index: number): boolean {
    return this.#count === 0 || index <= this.last + 1;
  }

  /** Adds an entry at index `last + 1` or lower. A lower index discards that entry and all later entries. */
  put(index: number, position: number, size: number): void {
    if (this.#count === 0 || index < this.#first) this.reserve(index, index - 1);
    else if (index <= this.last) this.#truncate(index - this.#first);
    if (this.#start + this.#count === this.#positions.length) this.#reallocate(this.#count * 2);
    this.#count += 1;
    this.fill(index, position, size);
  }

  /** Empties the table and allocates slots for the entries `first` to `last`, which count as missing until filled. */
  reserve(first: number, last: number): void {
    this.#first = first;
    this.#start = 0;
    this.#count = last - first + 1;
    this.#isShared = false;
    const capacity = Math.max(MIN_CAPACITY, this.#count);
    this.#positions = new Float64Array(capacity).fill(MISSING, 0, this.#count);
    this.#sizes = new Uint32Array(capacity);
  }

  /** Sets the position of a reserved entry. The last call wins. */
  fill(index: number, position: number, size: number): void {
    const slot = this.#start + index - this.#first;
    this.#positions[slot] = position;
    this.#sizes[slot] = size;
  }

  /** The first entry that was reserved and never filled, or -1. */
  firstMissing(): number {
    const slot = this.#positions.subarray(this.#start, this.#start + this.#count).indexOf(MISSING);
    return slot < 0 ? -1 : this.#first + slot;
  }

  /** Removes the entries that are below `keepFrom` and were appended before `boundary`. */
  drop(keepFrom: number, boundary: number): void {
    const old = this.countBefore(boundary);
    const dropped = Math.min(old, Math.max(0, keepFrom - this.#first));
    if (dropped === 0) return;
    this.#first += dropped;
    this.#start += dropped;
    this.#count -= dropped;
    if (this.#count < this.#positions.length / 4) this.#reallocate(this.#count * 2);
  }

  /** How many entries lie before a position. O(log n). */
  countBefore(position: number): number {
    return countWhile(this.#count, (at) => (this.#positions[this.#start + at] ?? 0) < position);
  }

  /** The total size of the entries at positions in [`from`, `to`). O(entries in the range). */
  bytesBetween(from: number, to: number): number {
    const sizes = this.#sizes.subarray(this.#start + this.countBefore(from), this.#start + this.countBefore(to));
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  /** Returns a read-only, copy-on-write snapshot. O(1); the next overwrite copies the arrays. */
  snapshot(): EntryTable {
    this.#isShared = true;
    const copy = new EntryTable();
    copy.#positions = this.#positions;
    copy.#sizes = this.#sizes;
    copy.#start = this.#start;
    copy.#count = this.#count;
    copy.#first = this.#first;
    return copy;
  }

  #truncate(count: number): void {
    if (this.#isShared) this.#reallocate(this.#positions.length);
    this.#count = count;
  }

  #reallocate(capacity: number): void {
    const positions = this.#positions.subarray(this.#start, this.#start + this.#count);
    const sizes = this.#sizes.subarray(this.#start, this.#start + this.#count);
    const newCapacity = Math.max(MIN_CAPACITY, capacity, this.#count);
    this.#positions = new Float64Array(newCapacity);
    this.#positions.set(positions);
    this.#sizes = new Uint32Array(newCapacity);
    this.#sizes.set(sizes);
    this.#start = 0;
    this.#isShared = false;
  }
}
