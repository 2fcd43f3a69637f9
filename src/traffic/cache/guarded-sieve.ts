/**
 * The default eviction policy: SIEVE for as long as it does not lose against LRU.
 *
 * The policy tracks exactly which keys an LRU cache with the same limits would hold. That cache differs from the real
 * one in two sets. A _ghost_ is a key that only LRU would hold, and each read of it is a lost hit. An _extra_ is an
 * entry that only the real cache holds, and a read of it is a gained hit. The _credit_ is the gains minus the losses,
 * plus a small allowance for each read that LRU misses. Writes earn nothing.
 *
 * An eviction leaves a ghost only if the credit covers all ghosts, and only of a _refill_: an entry that was stored after
 * a miss of its key. The program will probably store that key again after its next miss, so the ghost loses one hit. If
 * every miss is refilled, the cache therefore misses no more often than LRU plus the allowance. Any other entry, such
 * as a session that is written at login, could lose all its future hits, and so stays at least as long as in LRU.
 */
import { Entry, type EvictionPolicy } from './entry.ts';
import { RecencyHeap } from './recency-heap.ts';
import { RecentMisses } from './recent-misses.ts';
import { Sieve } from './sieve.ts';

/** The credit for each miss of LRU, which lets SIEVE try again after a loss. */
const ALLOWANCE = 1 / 32;
/** A lost hit costs three times as much as a gained hit earns, so that LRU takes over quickly when the workload changes. */
const LOSS = 3;
/** The most credit for each entry. It limits the ghosts, and how much of an old lead a new workload can lose. */
const MAX_CREDIT = 1 / 3;

/** The `Entry.value` of a ghost. */
const GHOST = {};

interface Limits {
  readonly maxEntries: number;
  readonly maxBytes: number;
}

/** Evicts as SIEVE does while there is credit, and otherwise as LRU does. */
export class GuardedSieve implements EvictionPolicy {
  readonly #limits: Limits;
  readonly #sieve = new Sieve();
  /** The contents of the simulated LRU cache: all entries except the extras, and the ghosts. */
  readonly #lru = new RecencyHeap();
  readonly #extras = new RecencyHeap();
  readonly #ghosts = new Map<unknown, Entry>();
  readonly #misses = new RecentMisses();
  #lruBytes = 0;
  /**
   * The mark of the latest use, which is always odd. So a hit records its order and SIEVE's flag with one write to
   * `Entry.mark`.
   */
  #lastUse = 1;
  /** The mark of the entry that LRU evicted last. An entry is an extra unless it was used later. */
  #horizon = 0;
  #credit = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  add(entry: Entry): void {
    this.forget(entry.key);
    entry.isRefill = this.#misses.take(entry.key);
    this.#sieve.add(entry);
    this.#addToLru(entry, (this.#lastUse += 2) - 1); // an even mark, because SIEVE does not count this as a use
  }

  touch(entry: Entry): void {
    if (entry.mark > this.#horizon) entry.mark = this.#lastUse += 2;
    else if (entry.isRefill) this.#useExtra(entry, 1 + ALLOWANCE); // LRU would miss, and the program would refill it
  }

  miss(key: unknown, isUse: boolean): void {
    const ghost = this.#ghosts.get(key);
    if (ghost !== undefined) this.#lose(ghost);
    if (!isUse) return;
    this.#misses.add(key);
    if (ghost === undefined) this.#earn(ALLOWANCE);
    else ghost.mark = this.#lastUse += 2;
  }

  forget(key: unknown): void {
    const ghost = this.#ghosts.get(key);
    if (ghost === undefined) return;
    this.#ghosts.delete(key);
    this.#removeFromLru(ghost);
  }

  /** A write gains no hit. In particular, keeping an extra was useless if it had to be loaded again. */
  touchReplaced(entry: Entry, addedBytes: number): void {
    if (this.#misses.take(entry.key)) entry.isRefill = true;
    if (entry.mark <= this.#horizon) return this.#useExtra(entry, 0);
    entry.mark = this.#lastUse += 2;
    this.#lruBytes += addedBytes;
    this.#trimLru();
  }

  remove(entry: Entry): void {
    this.#sieve.remove(entry);
    if (entry.mark > this.#horizon) this.#removeFromLru(entry);
    else this.#extras.remove(entry);
  }

  evict(): Entry {
    if (this.#ghosts.size + 1 > this.#credit) return this.#evictOldest();
    const entry = this.#sieve.evict();
    if (entry.mark <= this.#horizon) this.#extras.remove(entry);
    else if (this.#extras.size === 0 && entry === this.#lru.oldest()) this.#removeFromLru(entry); // LRU agrees
    else if (entry.isRefill) this.#leaveGhost(entry);
    else {
      this.#sieve.add(entry);
      return this.#evictOldest();
    }
    return entry;
  }

  #evictOldest(): Entry {
    while (this.#extras.size === 0) this.#evictFromLru();
    const oldest = this.#extras.oldest();
    this.remove(oldest);
    return oldest;
  }

  #earn(credit: number): void {
    const maxCredit = Math.max(MAX_CREDIT * this.#lru.size, this.#ghosts.size);
    this.#credit = Math.min(this.#credit + credit, maxCredit);
  }

  /** A second loss shows that the ghost was not refilled. Others may lose many hits too, so all credit is gone. */
  #lose(ghost: Entry): void {
    this.#credit = (ghost.isRefill ? this.#credit : Math.min(this.#credit, 0)) - LOSS;
    ghost.isRefill = false;
  }

  #useExtra(entry: Entry, credit: number): void {
    this.#earn(credit);
    this.#extras.remove(entry);
    this.#addToLru(entry, (this.#lastUse += 2));
  }

  /** The ghost is a copy, because the cache reuses the evicted entry. */
  #leaveGhost(entry: Entry): void {
    const ghost = new Entry();
    ghost.key = entry.key;
    ghost.size = entry.size;
    ghost.mark = entry.mark;
    ghost.value = GHOST;
    ghost.isRefill = true;
    this.#lru.replace(entry, ghost);
    this.#ghosts.set(ghost.key, ghost);
  }

  #addToLru(entry: Entry, mark: number): void {
    entry.mark = mark;
    this.#lru.add(entry);
    this.#lruBytes += entry.size;
    this.#trimLru();
  }

  #removeFromLru(entry: Entry): void {
    this.#lru.remove(entry);
    this.#lruBytes -= entry.size;
  }

  #trimLru(): void {
    const { maxEntries, maxBytes } = this.#limits;
    while (this.#lru.size > maxEntries || this.#lruBytes > maxBytes) this.#evictFromLru();
  }

  #evictFromLru(): void {
    const oldest = this.#lru.oldest();
    this.#removeFromLru(oldest);
    this.#horizon = oldest.mark;
    if (oldest.value === GHOST) this.#ghosts.delete(oldest.key);
    else this.#extras.add(oldest);
  }
}
