import { toBase64 } from '../../../core/binary-text.ts';
import type { Clock } from '../../../core/clock.ts';
import { isError } from '../../../core/reason.ts';
import type { Report } from '../../../core/report.ts';
import { Batch } from '../../../core/waiting/index.ts';
import { EngineCalls } from '../../../engines/client/engine-calls.ts';
import { TableAccess, type Connections } from '../../../engines/sql/table-access.ts';
import { sql } from '../../../engines/sql/template.ts';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.ts';
import type { Entry } from '../entry.ts';
import { rangeOf, type KeyRange } from '../key-range.ts';
import { RevisionPoller } from '../revision-poller.ts';
import { RollbackDetector, WRITES_LOST } from '../rollback-detector.ts';
import { DEFAULT_CAPS, type Listing } from '../store.ts';
import { callInBatch, sendBatch, type BatchedCall } from './send-batch.ts';
import { storeSchemaOf, StoreTables, type RangeQuery } from './tables.ts';
import { applyWrites, NothingWrittenError, type SqlWrite, type SqlWriteResult } from './writes.ts';

/** How many reads share a statement. */
const MAX_READS = 32;

/** How many sessions are opened or ended in one transaction. */
const MAX_SESSIONS = 32;

/** The maximum number of writes per transaction. */
const MAX_WRITES = 200;
/** The maximum total size of the values in one transaction. */
const MAX_WRITE_BYTES = 2 * 1024 ** 2;

/** Options of {@link SqlStoreEngine}. */
interface SqlEngineOptions {
  readonly prefix: string;
  readonly clock: Clock;
  /** The polling interval for watches, in milliseconds. @defaultValue 250 */
  readonly pollMs?: number;
  /** The timeout of each call, in milliseconds. @defaultValue 5000 */
  readonly callTimeoutMs?: number;
  /**
   * Receives a `went-back` error when the database has lost writes. @defaultValue none: lost writes are not reported
   */
  readonly report?: Report;
  /** Wraps the creation of missing tables. */
  readonly aroundCreation?: (create: () => Promise<void>, qualifier: string) => Promise<void>;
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
  readonly caps = DEFAULT_CAPS;
  readonly isPolled = true;
  readonly watchDelayMs: number;
  readonly clock: Clock;
  readonly access: TableAccess<StoreTables>;
  readonly #calls: EngineCalls;
  readonly #poller: RevisionPoller;
  readonly #rollbacks: RollbackDetector;
  readonly #reads: Batch<RangeQuery & BatchedCall<Listing>>;
  readonly #writes: Batch<SqlWrite & BatchedCall<SqlWriteResult>>;
  readonly #sessionChanges: Batch<SessionChange & BatchedCall<string>>;

  constructor(
    connections: Connections,
    { prefix, clock, pollMs = 250, callTimeoutMs = 5000, report = () => {}, aroundCreation }: SqlEngineOptions,
  ) {
    const { dialect } = connections.database;
    this.name = dialect;
    this.watchDelayMs = pollMs;
    this.clock = clock;
    this.access = new TableAccess(connections, {
      what: 'store',
      schema: storeSchemaOf(dialect, prefix),
      lastTable: `${prefix}_entries`,
      aroundCreation,
      sessionOf: (query, qualifier) => new StoreTables(dialect, prefix, query, qualifier),
    });
    this.#calls = new EngineCalls({ engine: dialect, clock, timeoutMs: callTimeoutMs });
    this.#rollbacks = new RollbackDetector('the database', report, WRITES_LOST);
    this.#poller = new RevisionPoller({
      clock,
      pollMs,
      readRevision: async () => (await this.#list(['', ''], 0)).revision,
    });
    // The batch is not awaited, so that reads do not wait for earlier reads.
    this.#reads = new Batch(MAX_READS, async (calls) => void sendBatch(calls, this.#listAll.bind(this)), { clock });
    this.#sessionChanges = new Batch(MAX_SESSIONS, (calls) => sendBatch(calls, this.#applySessionChanges.bind(this)), {
      clock,
    });
    this.#writes = new Batch(MAX_WRITES, (calls) => sendBatch(calls, this.#writeAll.bind(this)), {
      clock,
      weightOf: ({ base64 }) => Math.max(1, ((base64?.length ?? 0) * MAX_WRITES) / MAX_WRITE_BYTES),
    });
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const lifeMs = Math.ceil(ttlMs) + 1; // add 1 ms, because the database rounds its current time down
    const id = await this.#changeSession(signal, (tables, revision) =>
      tables.insert('sessions', [{ id: revision, ends_at: sql`${tables.now} + ${lifeMs}` }]),
    );
    return {
      id,
      ttlMs,
      renew: (renewSignal) => this.#calls.run(renewSignal, (callSignal) => this.#renew(id, lifeMs, callSignal)),
      end: async () => void (await this.#changeSession(undefined, (tables) => tables.end(id))),
    };
  }

  #renew(id: string, lifeMs: number, signal: AbortSignal): Promise<boolean> {
    const renew = (tables: StoreTables): Promise<boolean> => tables.renew(id, lifeMs);
    return this.name === 'postgres' ? this.access.autocommit(signal, renew) : this.access.transaction(signal, renew);
  }

  /** Resolves with the revision of the change. */
  #changeSession(callerSignal: AbortSignal | undefined, apply: SessionChange['apply']): Promise<string> {
    return callInBatch(this.#calls, this.#sessionChanges, { apply }, callerSignal);
  }

  #applySessionChanges(changes: readonly SessionChange[], signal: AbortSignal): Promise<readonly string[]> {
    return this.#transactWithRevisions(changes.length, signal, async (tables, firstRevision) => {
      const revisions = changes.map((_, index) => String(firstRevision + BigInt(index)));
      for (const [index, { apply }] of changes.entries()) await apply(tables, revisions[index]!);
      return revisions;
    });
  }

  /**
   * Runs a transaction with `count` new revisions. To detect data loss, it first checks that the stored revision has
   * not decreased. The new revisions cannot reveal a loss: they come from the clock, so they always increase.
   */
  async #transactWithRevisions<Result>(
    count: number,
    signal: AbortSignal,
    work: (tables: StoreTables, firstRevision: bigint) => Promise<Result>,
  ): Promise<Result> {
    const { checkRevision, lastRevision, result } = await this.access.transaction(signal, async (tables) => {
      const checkRevision = this.#rollbacks.beginCheck();
      checkRevision(await tables.revision());
      const firstRevision = await tables.begin(count);
      return {
        checkRevision,
        lastRevision: firstRevision + BigInt(count - 1),
        result: await work(tables, firstRevision),
      };
    });
    // The check also records the highest revision seen, so pass it the new revision only after the commit.
    checkRevision(lastRevision);
    return result;
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    // Keys never contain NUL, so this range is one key.
    return (await this.#list([key, `${key}\u0001`], 1, signal)).entries[0] ?? null;
  }

  sessionKeys(): Promise<readonly string[]> {
    return this.#calls.run(undefined, (signal) => this.access.read(signal, (tables) => tables.sessionKeys()));
  }

  list(prefix: string, signal?: AbortSignal, limit = Number.MAX_SAFE_INTEGER): Promise<Listing> {
    return this.#list(rangeOf(prefix), limit, signal);
  }

  #list(range: KeyRange, limit: number, callerSignal?: AbortSignal): Promise<Listing> {
    return callInBatch(this.#calls, this.#reads, { range, limit }, callerSignal);
  }

  async #listAll(queries: readonly RangeQuery[], signal: AbortSignal): Promise<readonly Listing[]> {
    const list = (): ReturnType<StoreTables['list']> =>
      this.access.read(signal, async (tables) => {
        const checkRevision = this.#rollbacks.beginCheck();
        const found = await tables.list(queries);
        for (const { revision } of found.listings) checkRevision(revision);
        return found;
      });
    const { listings, isStale } = await list();
    if (!isStale) return listings;
    // The listings may include keys of expired sessions. `begin` deletes those keys.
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
    callerSignal?: AbortSignal,
  ): Promise<bigint | null> {
    const written = await callInBatch(this.#calls, this.#writes, { key, base64, conditions }, callerSignal);
    if (isError(written)) throw written;
    return written;
  }

  async #writeAll(writes: readonly SqlWrite[], signal: AbortSignal): Promise<readonly SqlWriteResult[]> {
    try {
      return await this.#transactWithRevisions(writes.length, signal, (tables, firstRevision) =>
        applyWrites(tables, writes, firstRevision),
      );
    } catch (error) {
      if (error instanceof NothingWrittenError) return error.results;
      throw error;
    }
  }

  changed(prefix: string, { revision }: Listing, signal: AbortSignal): Promise<void> {
    return this.#poller.changed(prefix, revision, signal);
  }

  async close(): Promise<void> {
    this.#calls.close();
    this.access.close();
  }
}
