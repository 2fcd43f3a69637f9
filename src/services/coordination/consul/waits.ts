import type { Clock } from '../../../base/core/clock.js';
import { deferred, pauseInBackground, unlessAborted, type Deferred } from '../../../base/waiting/index.js';
import type { Entry } from '../entry.js';
import type { Listing } from '../store.js';
import { MAX_WAIT_MS } from './client.js';
import { MOST_OPERATIONS, type Reader } from './reader.js';

/** How many blocking queries a store has at most: each holds one of the 200 connections that an agent allows from an address. */
export const MOST_BLOCKING = 32;

/** The delays before each round of polls, and before each request of a round, in milliseconds. */
const ROUND_MS = 200;
const REQUEST_MS = 50;

/** A wait that is served by polling instead of a blocking query. */
interface Polled extends Deferred<void> {
  readonly prefix: string;
  /** Decides from the current entries under the prefix whether the wait is done. */
  readonly isOver: (entries: readonly Entry[]) => boolean;
}

/**
 * Waits for changes. The first waits get a blocking query each. Additional waits are polled in batches of 64 per
 * request.
 */
export class Waits {
  readonly #reader: Reader;
  readonly #clock: Clock;
  readonly #polled = new Set<Polled>();
  /**
   * When each blocking query frees its connection. The agent holds an aborted query's connection until the wait time
   * elapses.
   */
  readonly #queries = new Set<{ freeAt: number }>();
  #isPolling = false;

  constructor(reader: Reader, clock: Clock) {
    this.#reader = reader;
    this.#clock = clock;
  }

  /** Resolves when something under a prefix may have changed since a listing. */
  async changed(prefix: string, known: Listing, signal: AbortSignal): Promise<void> {
    // A transaction cannot read the empty prefix.
    if (this.#hasRoom() || prefix === '')
      return void (await this.#block(signal, () => this.#reader.tree(prefix, signal, known.revision)));
    const isOther = ({ key, revision }: Entry, at: number): boolean =>
      known.entries[at]?.key !== key || known.entries[at].revision !== revision;
    await this.#poll(prefix, signal, (entries) => entries.length !== known.entries.length || entries.some(isOther));
  }

  async untilGone(key: string, signal: AbortSignal): Promise<void> {
    for (let found = await this.#reader.key(key, signal); found.entries.length > 0;) {
      if (!this.#hasRoom()) return this.#poll(key, signal, (entries) => entries[0]?.key !== key);
      const { revision } = found;
      found = await this.#block(signal, () => this.#reader.key(key, signal, revision));
    }
  }

  #hasRoom(): boolean {
    const now = this.#clock.now();
    for (const query of this.#queries) if (query.freeAt <= now) this.#queries.delete(query);
    return this.#queries.size < MOST_BLOCKING;
  }

  async #block(signal: AbortSignal, ask: () => Promise<Listing>): Promise<Listing> {
    signal.throwIfAborted();
    const [query, sentAt] = [{ freeAt: Infinity }, this.#clock.now()];
    this.#queries.add(query);
    try {
      return await ask();
    } finally {
      if (signal.aborted) query.freeAt = sentAt + MAX_WAIT_MS;
      else this.#queries.delete(query);
    }
  }

  async #poll(prefix: string, signal: AbortSignal, isOver: Polled['isOver']): Promise<void> {
    const wait = { ...deferred(), prefix, isOver };
    this.#polled.add(wait);
    if (!this.#isPolling) void this.#pollAll();
    try {
      await unlessAborted(wait.promise, signal);
    } finally {
      this.#polled.delete(wait);
    }
  }

  async #pollAll(): Promise<void> {
    this.#isPolling = true;
    while (this.#polled.size > 0) {
      await pauseInBackground(this.#clock, ROUND_MS);
      for (const round = [...this.#polled]; round.length > 0;) {
        await pauseInBackground(this.#clock, REQUEST_MS);
        await this.#look(round.splice(0, MOST_OPERATIONS).filter((wait) => this.#polled.has(wait)));
      }
    }
    this.#isPolling = false;
  }

  async #look(waits: readonly Polled[]): Promise<void> {
    if (waits.length === 0) return;
    try {
      const entries = await this.#reader.trees(waits.map(({ prefix }) => prefix));
      for (const { prefix, isOver, resolve } of waits)
        if (isOver(entries.filter(({ key }) => key.startsWith(prefix)))) resolve();
    } catch (error) {
      for (const { reject } of waits) reject(error);
    }
  }
}
