import type { Clock } from '../../core/clock.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { systemClock } from '../../core/system.ts';
import { WakeablePause } from '../../core/waiting/index.ts';
import { lowerBound } from '../../replication/state/collections/sorted-keys.ts';
import type { StoreOptions } from './background.ts';
import { EngineStore, STORE_KEYS } from './create-store.ts';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from './engine.ts';
import { StoredEntry, type Entry } from './entry.ts';
import { conflictError, notHeldError, SessionLostError } from './errors.ts';
import { DEFAULT_CAPS, type CoordinationStore, type Listing, type StoreCapabilities } from './store.ts';
import type { StoreChange } from './watches.ts';

/** Options of {@link memoryStore}. */
export interface MemoryStoreOptions extends StoreOptions {
  /** The clock for sessions and backoff. @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Creates an in-memory store for tests. Pass the same object to all code that should share it. Its data ends with the
 * process, and other processes cannot see it.
 */
export function memoryStore(options: MemoryStoreOptions = {}): CoordinationStore {
  const { clock = systemClock } = checkOptionKeys('memoryStore', options, `clock ${STORE_KEYS}`);
  return new EngineStore(new MemoryEngine(clock), options);
}

interface Row {
  readonly entry: Entry;
  readonly session: string | undefined;
}

/** An engine that keeps its data in this process's memory. */
export class MemoryEngine implements StoreEngine {
  readonly name = 'memory';
  readonly isInProcess = true;
  readonly caps: StoreCapabilities = { ...DEFAULT_CAPS, watch: 'push' };
  readonly clock: Clock;
  readonly #rows = new Map<string, Row>();
  /** The keys of `#rows`, sorted. */
  readonly #keys: string[] = [];
  readonly #keysBySession = new Map<string | undefined, Set<string>>();
  /** When each session ends, unless it is renewed. */
  readonly #sessionDeadlines = new Map<string, number>();
  readonly #watchersByPrefix = new Map<string, Set<(change: StoreChange) => void>>();
  #revision = 0n;
  #sessionCount = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  async openSession(ttlMs: number): Promise<EngineSession> {
    const id = `session-${++this.#sessionCount}`;
    const extend = (): void => void this.#sessionDeadlines.set(id, this.clock.now() + ttlMs);
    extend();
    const pause = new WakeablePause(this.clock);
    void this.#expireLater(id, pause);
    const renew = async (): Promise<boolean> => {
      const isAlive = this.#sessionDeadlines.has(id);
      if (isAlive) extend();
      return isAlive;
    };
    const end = async (): Promise<void> => {
      this.#endSession(id);
      pause.wake();
    };
    return { id, ttlMs, renew, end };
  }

  async #expireLater(id: string, pause: WakeablePause): Promise<void> {
    for (
      let expiresAt = this.#sessionDeadlines.get(id);
      expiresAt !== undefined;
      expiresAt = this.#sessionDeadlines.get(id)
    ) {
      const remainingMs = expiresAt - this.clock.now();
      if (remainingMs <= 0) return this.#endSession(id);
      await pause.wait(remainingMs);
    }
  }

  #endSession(id: string): void {
    this.#sessionDeadlines.delete(id);
    for (const key of this.#keysBySession.get(id) ?? []) this.#remove(key);
    this.#keysBySession.delete(id);
  }

  async get(key: string): Promise<Entry | null> {
    return this.#rows.get(key)?.entry ?? null;
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions): Promise<bigint> {
    const { session } = conditions;
    this.#checkConditions(key, conditions);
    if (session !== undefined && !this.#sessionDeadlines.has(session))
      throw new SessionLostError('the store has ended it');
    const entry = new StoredEntry(key, typeof value === 'string' ? value : new Uint8Array(value), ++this.#revision);
    const replaced = this.#rows.get(key);
    if (replaced === undefined) this.#keys.splice(lowerBound(this.#keys, key), 0, key);
    else this.#keysBySession.get(replaced.session)?.delete(key);
    if (session !== undefined) this.#keysBySession.getOrInsertComputed(session, () => new Set()).add(key);
    this.#rows.set(key, { entry, session });
    this.#notify(key, { type: 'put', entry });
    return entry.revision;
  }

  async delete(key: string, conditions: WriteConditions): Promise<boolean> {
    if (!this.#rows.has(key)) return false;
    this.#checkConditions(key, conditions);
    this.#remove(key);
    return true;
  }

  #checkConditions(key: string, { ifRevision, guard }: WriteConditions): void {
    const revisionOf = (rowKey: string): bigint => this.#rows.get(rowKey)?.entry.revision ?? 0n;
    if (guard !== undefined && revisionOf(guard.key) !== guard.token) throw notHeldError(guard);
    if (ifRevision !== undefined && revisionOf(key) !== ifRevision) throw conflictError(key, ifRevision);
  }

  #remove(key: string): void {
    this.#keysBySession.get(this.#rows.get(key)!.session)?.delete(key);
    this.#keys.splice(lowerBound(this.#keys, key), 1);
    this.#rows.delete(key);
    this.#notify(key, { type: 'delete', key, revision: ++this.#revision });
  }

  #notify(key: string, change: StoreChange): void {
    for (let length = 0; length <= key.length && this.#watchersByPrefix.size > 0; length++)
      for (const push of this.#watchersByPrefix.get(key.slice(0, length)) ?? []) push(change);
  }

  async list(prefix: string, _signal?: AbortSignal, limit = Infinity): Promise<Listing> {
    const entries: Entry[] = [];
    for (let at = lowerBound(this.#keys, prefix); entries.length < limit && this.#keys[at]?.startsWith(prefix); at++)
      entries.push(this.#rows.get(this.#keys[at]!)!.entry);
    return { entries, revision: this.#revision };
  }

  async subscribe(prefix: string, push: (change: StoreChange) => void): Promise<() => void> {
    const watchers = this.#watchersByPrefix.getOrInsertComputed(prefix, () => new Set()).add(push);
    return () => {
      if (watchers.delete(push) && watchers.size === 0) this.#watchersByPrefix.delete(prefix);
    };
  }

  async close(): Promise<void> {
    for (const id of this.#sessionDeadlines.keys()) this.#endSession(id);
  }
}
