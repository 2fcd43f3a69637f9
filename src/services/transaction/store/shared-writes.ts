import { isQuorateError } from '../../../core/errors.ts';
import { Batch } from '../../../core/waiting/batch.ts';
import { localBounds, toCommitError, type Database } from '../../../engines/sql/database.ts';
import { classifySqlError } from '../../../engines/sql/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';

/** A kind of write. Its functions may be retried. */
export interface WriteKind<Item, Result> {
  /** Runs the statements of one write. */
  one(query: Query, item: Item): Promise<Result>;
  /** Runs several writes with fewer statements. */
  many?(query: Query, items: readonly Item[]): Promise<readonly Result[]>;
  /** Whether `one` runs only a single writing statement. @defaultValue true */
  isSingle?(item: Item): boolean;
}

interface QueuedWrite {
  readonly kind: WriteKind<unknown, unknown>;
  readonly item: unknown;
  /** Returns the write's result, or throws its error. */
  outcome: () => unknown;
}

/** How many writes share a transaction at most. */
export const BATCH_SIZE = 100;

/** The minimum number of writes for which `many` saves statements. */
const MIN_BULK_WRITES = 3;

/**
 * Group commit for small writes. Writes that arrive while others are in flight share one transaction, and so one fsync.
 * Writes of the same kind also share statements.
 */
export class SharedWrites {
  readonly #database: Database;
  readonly #batch = new Batch<QueuedWrite>(BATCH_SIZE, (writes) => this.#run(writes));

  constructor(database: Database) {
    this.#database = database;
  }

  async add<Item, Result>(kind: WriteKind<Item, Result>, item: Item): Promise<Result> {
    const write: QueuedWrite = { kind, item, outcome: () => undefined };
    await this.#batch.add(write);
    return write.outcome() as Result;
  }

  /**
   * Runs an unshared transaction. PostgreSQL uses READ COMMITTED, so that it sees a lock holder's writes after waiting.
   */
  transaction<Result>(work: (query: Query) => Promise<Result>): Promise<Result> {
    const isPostgres = this.#database.dialect === 'postgres';
    return this.#database.transaction(
      work,
      isPostgres ? localBounds('BEGIN ISOLATION LEVEL READ COMMITTED') : undefined,
    );
  }

  async #run(writes: readonly QueuedWrite[]): Promise<void> {
    if (writes.length === 1) return this.#runAlone(writes[0]!);
    try {
      const results = await this.transaction((query) => runTogether(query, writes));
      for (const write of writes) write.outcome = () => results.get(write);
    } catch (error) {
      if (isQuorateError(error)) for (const write of writes) write.outcome = () => fail(error);
      // A single write may have failed the whole batch, so retry each write alone.
      else for (const write of writes) await this.#runAlone(write);
    }
  }

  /** Runs one write on its own. A single statement uses autocommit, which saves two round trips. */
  async #runAlone(write: QueuedWrite): Promise<void> {
    const { kind, item } = write;
    const database = this.#database;
    const work = (query: Query): Promise<unknown> => kind.one(query, item);
    try {
      const canAutocommit = database.dialect !== 'sqlite' && (kind.isSingle?.(item) ?? true);
      const result = await (canAutocommit ? writeAutocommit(database, work) : this.transaction(work));
      write.outcome = () => result;
    } catch (error) {
      write.outcome = () => fail(error);
    }
  }
}

async function runTogether(query: Query, writes: readonly QueuedWrite[]): Promise<Map<QueuedWrite, unknown>> {
  const results = new Map<QueuedWrite, unknown>();
  for (const kind of new Set(writes.map((write) => write.kind))) {
    const group = writes.filter((write) => write.kind === kind);
    const items = group.map(({ item }) => item);
    const all = items.length >= MIN_BULK_WRITES ? await kind.many?.(query, items) : undefined;
    for (const [i, write] of group.entries()) results.set(write, all ? all[i] : await kind.one(query, write.item));
  }
  return results;
}

/**
 * Runs statements in autocommit mode. After a conflict, falls back to a transaction with retries.
 *
 * @throws QuorateError with code `commit-unknown` when the connection ends: the write may have arrived
 */
async function writeAutocommit<Result>(database: Database, work: (query: Query) => Promise<Result>): Promise<Result> {
  try {
    return await database.connection((query) =>
      work(query).catch((error: unknown) => {
        throw toCommitError(error);
      }),
    );
  } catch (error) {
    if (classifySqlError(error) === 'conflict') return database.transaction(work);
    throw error;
  }
}

function fail(error: unknown): never {
  throw error;
}
