import type { Clock } from '../../../core/clock.ts';
import { sleepInBackground, unlessAborted } from '../../../core/waiting/index.ts';
import { outsideTrace } from '../../../host/requests/traced.ts';
import type { Entry } from '../entry.ts';
import type { Listing } from '../store.ts';
import { MAX_WAIT_MS } from './client.ts';
import { MAX_OPERATIONS, type ConsulReader } from './reader.ts';

/**
 * The maximum number of blocking queries per store. Each holds one of the 200 connections that an agent allows per
 * address.
 */
export const MAX_BLOCKING = 32;

/** The delay before each round of polls, in milliseconds. */
const ROUND_DELAY_MS = 200;
/** The delay before each request within a round, in milliseconds. */
const REQUEST_DELAY_MS = 50;

/** A wait that is served by polling instead of a blocking query. */
interface PolledWait extends PromiseWithResolvers<void> {
  readonly prefix: string;
  /** Decides from the current entries under the prefix whether the wait is done. */
  readonly isDone: (entries: readonly Entry[]) => boolean;
}

/**
 * Waits for keys to change. Up to `MAX_BLOCKING` waits get a blocking query each. Additional waits are polled in
 * batches of 64 per request.
 */
export class ChangeWaiter {
  readonly #reader: ConsulReader;
  readonly #clock: Clock;
  readonly #polled = new Set<PolledWait>();
  /**
   * The blocking queries that occupy a connection, each with the time at which the connection becomes free. Aborted
   * queries still count, because the agent holds their connection until the wait time elapses.
   */
  readonly #queries = new Set<{ freeAt: number }>();
  #isPolling = false;

  constructor(reader: ConsulReader, clock: Clock) {
    this.#reader = reader;
    this.#clock = clock;
  }

  /** Resolves when something under a prefix may have changed since a listing. */
  async changed(prefix: string, lastListing: Listing, signal: AbortSignal): Promise<void> {
    // The empty prefix always gets a blocking query: polling uses transactions, which cannot read that prefix.
    if (this.#canBlock() || prefix === '')
      return void (await this.#block(signal, () => this.#reader.readPrefix(prefix, signal, lastListing.revision)));
    const differs = ({ key, revision }: Entry, index: number): boolean =>
      lastListing.entries[index]?.key !== key || lastListing.entries[index].revision !== revision;
    await this.#poll(
      prefix,
      signal,
      (entries) => entries.length !== lastListing.entries.length || entries.some(differs),
    );
  }

  async untilGone(key: string, signal: AbortSignal): Promise<void> {
    for (let found = await this.#reader.readKey(key, signal); found.entries.length > 0;) {
      if (!this.#canBlock()) return this.#poll(key, signal, (entries) => entries[0]?.key !== key);
      const { revision } = found;
      found = await this.#block(signal, () => this.#reader.readKey(key, signal, revision));
    }
  }

  #canBlock(): boolean {
    const now = this.#clock.now();
    for (const query of this.#queries) if (query.freeAt <= now) this.#queries.delete(query);
    return this.#queries.size < MAX_BLOCKING;
  }

  async #block(signal: AbortSignal, sendQuery: () => Promise<Listing>): Promise<Listing> {
    signal.throwIfAborted();
    const [query, sentAt] = [{ freeAt: Infinity }, this.#clock.now()];
    this.#queries.add(query);
    try {
      return await sendQuery();
    } finally {
      if (signal.aborted) query.freeAt = sentAt + MAX_WAIT_MS;
      else this.#queries.delete(query);
    }
  }

  async #poll(prefix: string, signal: AbortSignal, isDone: PolledWait['isDone']): Promise<void> {
    const wait = { ...Promise.withResolvers<void>(), prefix, isDone };
    this.#polled.add(wait);
    if (!this.#isPolling) void outsideTrace(() => this.#pollAll());
    try {
      await unlessAborted(wait.promise, signal);
    } finally {
      this.#polled.delete(wait);
    }
  }

  async #pollAll(): Promise<void> {
    this.#isPolling = true;
    while (this.#polled.size > 0) {
      await sleepInBackground(this.#clock, ROUND_DELAY_MS);
      for (const round = [...this.#polled]; round.length > 0;) {
        await sleepInBackground(this.#clock, REQUEST_DELAY_MS);
        await this.#pollBatch(round.splice(0, MAX_OPERATIONS).filter((wait) => this.#polled.has(wait)));
      }
    }
    this.#isPolling = false;
  }

  async #pollBatch(waits: readonly PolledWait[]): Promise<void> {
    if (waits.length === 0) return;
    try {
      const entries = await this.#reader.readPrefixes(waits.map(({ prefix }) => prefix));
      for (const { prefix, isDone, resolve } of waits)
        if (isDone(entries.filter(({ key }) => key.startsWith(prefix)))) resolve();
    } catch (error) {
      for (const { reject } of waits) reject(error);
    }
  }
}
