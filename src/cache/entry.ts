/**
 * An entry of a cache, and a link of the list in which its eviction policy keeps it. One class for all, so that engines compile each
 * access once. What a hit needs comes first: processors fetch it together.
 */
export class Entry {
  /** `undefined` says that there is no value for this key. */
  value: unknown;
  /** When it expires, by the clock of the cache; `null` is never. */
  freshUntil: number | null = null;
  /** For the policy: 0 in a new entry. */
  mark = 0;
  /** @internal */
  before: Entry = this;
  /** @internal */
  after: Entry = this;
  key: unknown;
  /** Bytes that count towards the limit. */
  size = 0;
  /** How long its load took, in milliseconds. */
  loadMs = 0;
  /** For the policy: any number in a new entry. */
  hash = 0;
}

/**
 * Decides which entry a full cache gives up. It is told of every entry that comes, is used and goes, and keeps them in an order of its own.
 */
export interface EvictionPolicy {
  /** There is a new entry. */
  add(entry: Entry): void;
  /** An entry was read or replaced. */
  touch(entry: Entry): void;
  /** An entry was deleted, or has expired. */
  remove(entry: Entry): void;
  /** Chooses the entry to give up, forgets it and returns it. Called before a new one comes, for which the cache uses the object again, and only while there is one. */
  evict(): Entry;
}

/** Makes a policy for one cache: {@link Sieve}, {@link Lru}, {@link WTinyLfu}, or a class of your own. */
export type EvictionPolicyClass = new (random: () => number) => EvictionPolicy;
