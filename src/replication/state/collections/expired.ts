/**
 * Map entries with a TTL are not deleted at the instant that they expire. Until they are, this file hides them from
 * lookups, sizes and iterations.
 */
import type { Key } from '../../../core/key.ts';
import { identityOf, isBefore, type StateKey } from './keys.ts';
import type { ExpirySlot, Timetable } from './timetable.ts';

/** Returns whether an iteration may skip a whole page (a block of entries) of a snapshot. */
export type SkipsPage = (page: object, keys: () => readonly StateKey[]) => boolean;

/** A map whose entries may expire. */
interface ExpiringMap {
  readonly name: string;
  readonly kind: string;
  /** The state's index of all expiring entries, in order of expiry. */
  readonly timetable: Timetable;
  readonly slotOf: (key: StateKey) => ExpirySlot | undefined;
}

/**
 * Memoizes fully expired pages: maps a page to a cutoff before which all its entries expire. Snapshot pages are
 * immutable, so later iterations can skip the page without checking its entries.
 */
const expiredPages = /* @__PURE__ */ new WeakMap<object, ExpirySlot>();

/**
 * The entries of a map that have expired and are not deleted yet. They are hidden from the running command or query.
 */
export class ExpiredEntries {
  /** Entries with an earlier slot have expired. A slot is an expiry time, followed by two tiebreakers. */
  readonly cutoff: ExpirySlot;
  readonly #map: ExpiringMap;
  /**
   * The expired keys that the running command has set again, each with its sequence number. An iteration that began
   * before such a write still sees the old, expired entry, and uses the number to keep hiding it.
   */
  readonly #replacedKeys = new Map<Key, number>();

  constructor(map: ExpiringMap, cutoff: ExpirySlot) {
    this.#map = map;
    this.cutoff = cutoff;
  }

  get size(): number {
    const { name, kind, timetable } = this.#map;
    let size = this.#countBeforeCutoffTime;
    for (const entry of timetable.values({ from: [this.cutoff[0], 0, 0], to: this.cutoff })) {
      if (entry[0] === name && entry[1] === kind) size++;
    }
    return size;
  }

  get #countBeforeCutoffTime(): number {
    const { name, kind, timetable } = this.#map;
    return timetable.countsOf(name, kind).sumBefore(this.cutoff[0]);
  }

  has(key: StateKey): boolean {
    const slot = this.#map.slotOf(key);
    return slot !== undefined && isBefore(slot, this.cutoff);
  }

  /** Records that the command sets a key. Returns whether that replaces an expired entry. */
  replace(key: StateKey): boolean {
    if (!this.has(key)) return false;
    this.#replacedKeys.set(identityOf(key), this.#replacedKeys.size);
    return true;
  }

  /** Filters expired entries out of an iteration. @param stored - how many entries the map stores */
  omitFrom<K extends StateKey, V>(read: (skips: SkipsPage) => Iterable<[K, V]>, stored: number): Iterable<[K, V]> {
    // Every stored entry has expired, so skip all pages.
    if (this.#countBeforeCutoffTime === stored) return read(() => true);
    const replacedBefore = this.#replacedKeys.size;
    const isExpired = (key: StateKey): boolean =>
      this.has(key) || (this.#replacedKeys.get(identityOf(key)) ?? -1) >= replacedBefore;
    const entries = read((page, keys) => {
      const cachedCutoff = expiredPages.get(page);
      if (cachedCutoff !== undefined && !isBefore(this.cutoff, cachedCutoff)) return true;
      if (!keys().every(isExpired)) return false;
      expiredPages.set(page, this.cutoff);
      return true;
    });
    return omitKeys(entries, isExpired);
  }
}

function* omitKeys<K, V>(entries: Iterable<[K, V]>, isOmitted: (key: K) => boolean): Generator<[K, V]> {
  for (const entry of entries) if (!isOmitted(entry[0])) yield entry;
}
