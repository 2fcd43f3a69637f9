import { toBase64 } from '../../../base/core/binary-text.js';
import type { Clock } from '../../../base/core/clock.js';
import type { Report } from '../../../base/core/report.js';
import { Batch, deferred } from '../../../base/waiting/index.js';
import { EngineCalls } from '../../../io/client/engine-calls.js';
import { Access, type Connections } from '../../../io/sql/access.js';
import { sql } from '../../../io/sql/template.js';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.js';
import type { Entry } from '../entry.js';
import { rangeOf, type KeyRange } from '../key-range.js';
import { Lookout } from '../lookout.js';
import { Revisions, WRITES_LOST } from '../revisions.js';
import { USUAL_CAPS, type Listing } from '../store.js';
import { storeSchemaOf, StoreTables, type Search } from './tables.js';
import { sendTogether, type Call } from './together.js';
import { applyWrites, NothingWritten, type Write, type Written } from './writes.js';

/** How many reads share a statement. */
const MAX_READS = 32;

/** How many sessions are opened or ended in one transaction. */
const MAX_SESSIONS = 32;

/** The limits on the writes per transaction and on the total size of their values. */
const MAX_WRITES = 200;
const MAX_WRITE_BYTES = 2 * 1024 ** 2;

/** Options of {@link SqlStoreEngine}. */
interface Settings {
  readonly prefix: string;
  readonly clock: Clock;
  /** @defaultValue 250 */
  readonly pollMs?: number;
  /** @defaultValue 5000 */
  readonly callTimeoutMs?: number;
  /** Receives `went-back` errors. @defaultValue none: lost writes are not reported */
  readonly report?: Report;
  /** Wraps the creation of missing tables. */
  readonly aroundCreation?: (create: () => Promise<void>) => Promise<void>;
}

/** Opens or ends a session. Runs under the global write lock, with its own revision. */
interface SessionChange {
  readonly apply: (tables: StoreTables, revision: string) => Promise<unknown>;
}

/**
 * A store in three tables of any `Database`. Writers are serialized, so a process keeps one write transaction in flight
 * and batches new writes into the next. Opening and ending sessions are batched the same way. The first call that finds
 * an expired session ends it.
 */
export class SqlStoreEngine implements StoreEngine {
  readonly name: string;
  readonly caps = USUAL_CAPS;
  readonly clock: Clock;
  readonly access: Access<StoreTables>;
  readonly #calls: EngineCalls;
  readonly #lookout: Lookout;
  /** One detector per schema, since each tenant's tables have their own revisions. */
  readonly #revisions = new Map<string, Revisions>();
  readonly #report: Report;
  readonly #reads: Batch<Search & Call<Listing>>;
  readonly #writes: Batch<Write & Call<Written>>;
  readonly #sessionChanges: Batch<SessionChange & Call<string>>;

  constructor(
    connections: Connections,
    { prefix, clock, pollMs = 250, callTimeoutMs = 5000, report = () => {}, aroundCreation }: Settings,
  ) {
    const { dialect } = connections.database;
    this.name = dialect;
    this.clock = clock;
    this.access = new Access(connections, {
      what: 'store',
      schema: storeSchemaOf(dialect, prefix),
      lastTable: `${prefix}_entries`,
      isDurable: true,
      aroundCreation,
      sessionOf: (query, qualifier) => new StoreTables(dialect, prefix, query, qualifier),
    });
    this.#calls = new EngineCalls({ engine: dialect, clock, timeoutMs: callTimeoutMs });
    this.#report = report;
    this.#lookout = new Lookout({ clock, pollMs, look: async () => (await this.#list(['', ''], 0)).revision });
    // Reads do not wait for earlier ones.
    this.#reads = new Batch(MAX_READS, async (calls) => void sendTogether(calls, this.#listAll.bind(this)), { clock });
    this.#sessionChanges = new Batch(MAX_SESSIONS, (calls) => sendTogether(calls, this.#changeAll.bind(this)), {
      clock,
    });
    this.#writes = new Batch(MAX_WRITES, (calls) => sendTogether(calls, this.#writeAll.bind(this)), {
      clock,
      weightOf: ({ base64 }) => Math.max(1, ((base64?.length ?? 0) * MAX_WRITES) / MAX_WRITE_BYTES),
    });
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const lifeMs = Math.ceil(ttlMs) + 1; // the clock of the database is rounded down
    const id = await this.#changeSession(signal, (tables, id) =>
      tables.insert('sessions', [{ id, ends_at: sql`${tables.now} + ${lifeMs}` }]),
    );
    return {
      id,
      ttlMs,
      renew: (until) => this.#calls.run(until, (either) => this.#renew(id, lifeMs, either)),
      end: async () => void (await this.#changeSession(undefined, (tables) => tables.end(id))),
    };
  }

  #renew(id: string, lifeMs: number, signal: AbortSignal): Promise<boolean> {
    const renew = (tables: StoreTables): Promise<boolean> => tables.renew(id, lifeMs);
    return this.name === 'postgres' ? this.access.alone(signal, renew) : this.access.transaction(signal, renew);
  }

  /** Resolves with the revision of the change. */
  #changeSession(given: AbortSignal | undefined, apply: SessionChange['apply']): Promise<string> {
    return this.#calls.run(given, (signal) => {
      const result = deferred<string>();
      void this.#sessionChanges.add({ apply, signal, result });
      return result.promise;
    });
  }

  #changeAll(changes: readonly SessionChange[], signal: AbortSignal): Promise<readonly string[]> {
    return this.#change(changes.length, signal, async (tables, first) => {
      const revisions = changes.map((_, at) => String(first + BigInt(at)));
      for (const [at, { apply }] of changes.entries()) await apply(tables, revisions[at]!);
      return revisions;
    });
  }

  /**
   * Runs a transaction with `count` new revisions. New revisions follow the clock, so only the previous revision can
   * reveal a data loss.
   */
  async #change<Result>(
    count: number,
    signal: AbortSignal,
    work: (tables: StoreTables, first: bigint) => Promise<Result>,
  ): Promise<Result> {
    const { note, last, result } = await this.access.transaction(signal, async (tables) => {
      const note = this.#expectRevision(tables);
      note(await tables.revision());
      const first = await tables.begin(count);
      return { note, last: first + BigInt(count - 1), result: await work(tables, first) };
    });
    note(last);
    return result;
  }

  #expectRevision({ qualifier }: StoreTables): (revision: bigint) => bigint {
    const revisions = this.#revisions.get(qualifier) ?? new Revisions('the database', this.#report, WRITES_LOST);
    this.#revisions.set(qualifier, revisions);
    return revisions.expect();
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    return (await this.#list([key, `${key}\u0001`], 1, signal)).entries[0] ?? null; // keys never contain NUL, so this range is one key
  }

  sessionKeys(): Promise<readonly string[]> {
    return this.#calls.run(undefined, (signal) => this.access.read(signal, (tables) => tables.sessionKeys()));
  }

  list(prefix: string, signal?: AbortSignal, limit = Number.MAX_SAFE_INTEGER): Promise<Listing> {
    return this.#list(rangeOf(prefix), limit, signal);
  }

  #list(range: KeyRange, limit: number, given?: AbortSignal): Promise<Listing> {
    return this.#calls.run(given, (signal) => {
      const result = deferred<Listing>();
      void this.#reads.add({ range, limit, signal, result });
      return result.promise;
    });
  }

  async #listAll(searches: readonly Search[], signal: AbortSignal): Promise<readonly Listing[]> {
    const list = (): ReturnType<StoreTables['list']> =>
      this.access.read(signal, async (tables) => {
        const note = this.#expectRevision(tables);
        const found = await tables.list(searches);
        for (const { revision } of found.listings) note(revision);
        return found;
      });
    const { listings, isStale } = await list();
    if (!isStale) return listings;
    await this.access.transaction(signal, (tables) => tables.begin());
    return (await list()).listings;
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    return (await this.#write(key, toBase64(value), conditions, signal))!;
  }

  async delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    return (await this.#write(key, null, conditions, signal)) !== null;
  }

  async #write(
    key: string,
    base64: string | null,
    conditions: PutConditions,
    given?: AbortSignal,
  ): Promise<bigint | null> {
    const written = await this.#calls.run(given, (signal) => {
      const result = deferred<Written>();
      void this.#writes.add({ key, base64, conditions, signal, result });
      return result.promise;
    });
    if (written instanceof Error) throw written;
    if (written !== null) this.#lookout.hint(`${written} ${key}`);
    return written;
  }

  async #writeAll(writes: readonly Write[], signal: AbortSignal): Promise<readonly Written[]> {
    try {
      return await this.#change(writes.length, signal, (tables, first) => applyWrites(tables, writes, first));
    } catch (error) {
      if (error instanceof NothingWritten) return error.results;
      throw error;
    }
  }

  changed(prefix: string, { revision }: Listing, signal: AbortSignal): Promise<void> {
    return this.#lookout.changed(prefix, revision, signal);
  }

  async close(): Promise<void> {
    this.#calls.close();
    this.access.close();
  }
}
