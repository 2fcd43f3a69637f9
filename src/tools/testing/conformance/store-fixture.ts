/** The fixture that the conformance cases for coordination stores share. */
import type { Clock } from '../../../core/clock.ts';
import { systemClock } from '../../../core/system.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { Entry } from '../../../services/coordination/entry.ts';
import type { CoordinationStore, WatchEvent } from '../../../services/coordination/store.ts';
import { assert, type ConformanceCase } from './case.ts';

/** On the clock from `stoppedClock`, timers up to this long still fire, so that an engine can back off and retry. */
const MAX_BACKOFF_MS = 50;

/** How {@link storeCases} makes stores. */
export interface StoreSetup {
  /** Creates empty storage for each case. */
  place(): StorePlace | Promise<StorePlace>;
  /**
   * The TTL of sessions in the cases, in milliseconds. Choose a short one that the engine accepts.
   * @defaultValue 1000
   */
  readonly ttlMs?: number;
  /**
   * How long after its TTL the engine may take to end a session that is no longer renewed, in milliseconds.
   * @defaultValue 5000
   */
  readonly maxExpiryDelayMs?: number;
  /** The timeout for each case, in milliseconds. @defaultValue 30000 */
  readonly timeoutMs?: number;
}

/** The storage that all stores of one case share. */
export interface StorePlace {
  /**
   * Connects a client.
   *
   * @param clock - the clock that the store must use; the cases stop it to simulate a client that has died
   */
  open(clock?: Clock): CoordinationStore | Promise<CoordinationStore>;
  /** Deletes the storage, after its stores are closed. @defaultValue no cleanup */
  remove?(): void | Promise<void>;
}

/**
 * Returns a stopped clock, on which sessions are never renewed. Timers far shorter than a renewal interval still fire,
 * because an engine may back off within a call, as after a transaction conflict.
 */
function stoppedClock(ttlMs: number): Clock {
  const after: Clock['after'] = (ms, run) =>
    ms <= Math.min(MAX_BACKOFF_MS, ttlMs / 10) ? systemClock.after(ms, run) : () => {};
  return { now: () => 0, wall: () => 0, after };
}

/** The stores of one case. */
export class StoreFixture {
  readonly ttlMs: number;
  readonly maxExpiryDelayMs: number;
  readonly #storage: StorePlace;
  readonly #stores: CoordinationStore[] = [];
  readonly #lifetime = new Lifetime('the fixture');

  constructor(storage: StorePlace, { ttlMs = 1000, maxExpiryDelayMs = 5000 }: Omit<StoreSetup, 'place'>) {
    this.#storage = storage;
    this.ttlMs = ttlMs;
    this.maxExpiryDelayMs = maxExpiryDelayMs;
  }

  /** Connects another client. */
  async open(clock?: Clock): Promise<CoordinationStore> {
    return this.track(await this.#storage.open(clock));
  }

  /** Registers a client to be closed when the case ends. */
  track(store: CoordinationStore): CoordinationStore {
    this.#stores.push(store);
    return store;
  }

  /** Connects a client whose sessions are never renewed. */
  openNonRenewing(): Promise<CoordinationStore> {
    return this.open(stoppedClock(this.ttlMs));
  }

  /** Starts watching a prefix, and resolves after the initial listing. */
  async watch(store: CoordinationStore, prefix: string): Promise<WatchRecorder> {
    const watcher = new WatchRecorder(store.watch(prefix, { signal: this.#lifetime.signal }));
    await watcher.until(() => watcher.events.length > 0, 'a watch to emit its first event');
    return watcher;
  }

  /** Closes everything. */
  async end(): Promise<void> {
    void this.#lifetime.close();
    await Promise.allSettled(this.#stores.map((store) => store.close()));
    await this.#storage.remove?.();
  }
}

/** Records the events of a watch. */
export class WatchRecorder {
  readonly events: WatchEvent[] = [];
  /** The value of each key, according to the events so far. */
  readonly state = new Map<string, string>();
  /** The error that ended the watch, or `null`. */
  error: unknown = null;
  #wake: () => void = () => {};

  constructor(events: AsyncIterable<WatchEvent>) {
    void this.#run(events);
  }

  async #run(events: AsyncIterable<WatchEvent>): Promise<void> {
    try {
      for await (const event of events) {
        this.events.push(event);
        this.#apply(event);
        this.#wake();
      }
    } catch (error) {
      this.error = error;
    }
    this.#wake();
  }

  #apply(event: WatchEvent): void {
    if (event.type === 'delete') this.state.delete(event.key);
    else if (event.type === 'put') this.state.set(event.entry.key, event.entry.text);
    else {
      this.state.clear();
      for (const { key, text } of event.entries) this.state.set(key, text);
    }
  }

  /** Waits until the condition holds. Fails if the watch throws first. */
  async until(condition: () => boolean, expected: string): Promise<void> {
    while (!condition()) {
      assert(this.error === null, expected, this.error);
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}

/** Creates a conformance case from a function that receives an open store and its fixture. */
export type StoreTest = (
  name: string,
  run: (store: CoordinationStore, fixture: StoreFixture) => Promise<void>,
) => ConformanceCase;

/** Formats entries as `key=value` strings. */
export function formatEntries(entries: readonly Entry[]): string[] {
  return entries.map(({ key, text }) => `${key}=${text}`);
}
