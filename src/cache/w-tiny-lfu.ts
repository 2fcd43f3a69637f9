import { EntryList } from './entry-list.js';
import type { Entry, EvictionPolicy } from './entry.js';
import { FrequencySketch } from './frequency-sketch.js';
import { hashText, mix } from './hash-key.js';

const [WINDOW, PROBATION, PROTECTED] = [0, 1, 2];
const WINDOW_SHARE = 0.01;
const PROTECTED_SHARE = 0.8;
/** From this count on a newcomer may win a tie, once in so many times: keys chosen to share a victim's counts would else keep it out. */
const TIE_COUNT = 6;
const TIE_CHANCE = 1 / 128;

/**
 * W-TinyLFU (Einziger et al. 2017), as in Caffeine: a newcomer replaces an old entry only if its key was used more often lately, also while
 * it was not in the cache. The most hits of the three where some keys are popular for long, and the only one with hits where keys are
 * read in a loop longer than the cache. A hit costs more, and an entry takes 16 to 32 bytes more.
 *
 * It knows strings, numbers and other plain keys again. An object is a new key each time that it comes.
 */
export class WTinyLfu implements EvictionPolicy {
  readonly #random: () => number;
  readonly #sketch = new FrequencySketch();
  readonly #window = new EntryList();
  readonly #probation = new EntryList();
  readonly #protected = new EntryList();

  constructor(random: () => number) {
    this.#random = random;
  }

  add(entry: Entry): void {
    entry.hash = this.#hashOf(entry.key);
    this.#window.append(entry);
    this.#sketch.reserve(this.#size);
    this.#sketch.add(entry.hash);
    if (this.#window.size > this.#windowSize) this.#move(this.#window.first!, PROBATION);
  }

  touch(entry: Entry): void {
    this.#sketch.add(entry.hash);
    if (entry.mark !== PROBATION) return this.#listOf(entry).moveToEnd(entry);
    this.#move(entry, PROTECTED);
    const most = PROTECTED_SHARE * (this.#size - this.#windowSize);
    if (this.#protected.size > most) this.#move(this.#protected.first!, PROBATION);
  }

  remove(entry: Entry): void {
    this.#listOf(entry).remove(entry);
  }

  evict(): Entry {
    const victim = this.#probation.first ?? this.#protected.first;
    const newcomer = this.#window.size < this.#windowSize ? undefined : this.#window.first;
    let evicted = victim ?? newcomer!;
    if (victim !== undefined && newcomer !== undefined) {
      if (this.#admits(newcomer, victim)) this.#move(newcomer, PROBATION);
      else evicted = newcomer;
    }
    this.remove(evicted);
    return evicted;
  }

  get #size(): number {
    return this.#window.size + this.#probation.size + this.#protected.size;
  }

  get #windowSize(): number {
    return Math.max(1, Math.floor(WINDOW_SHARE * this.#size));
  }

  #admits(newcomer: Entry, victim: Entry): boolean {
    const [uses, least] = [this.#sketch.get(newcomer.hash), this.#sketch.get(victim.hash)];
    return uses > least || (uses >= TIE_COUNT && this.#random() < TIE_CHANCE);
  }

  #move(entry: Entry, segment: number): void {
    this.#listOf(entry).remove(entry);
    entry.mark = segment;
    this.#listOf(entry).append(entry);
  }

  #listOf({ mark }: Entry): EntryList {
    return mark === WINDOW ? this.#window : mark === PROBATION ? this.#probation : this.#protected;
  }

  #hashOf(key: unknown): number {
    if (typeof key === 'number' && key === (key | 0)) return mix(key);
    const isPlain = (typeof key !== 'object' || key === null) && typeof key !== 'function' && typeof key !== 'symbol';
    return isPlain ? hashText(String(key), 0) : Math.floor(this.#random() * 2 ** 32);
  }
}
