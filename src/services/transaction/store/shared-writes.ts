import { isQuorateError } from '../../../base/core/errors.js';
import { localBounds, lostAnswer, type Database } from '../../../io/sql/database.js';
import { faultOf } from '../../../io/sql/errors.js';
import type { Query } from '../../../io/sql/query.js';
import { Batch } from '../../../base/waiting/batch.js';

/** A kind of write. Its functions may run again. */
export interface WriteKind<Item, Result> {
  /** Runs the statements of one write. */
  one(query: Query, item: Item): Promise<Result>;
  /** Does the same for several, by fewer statements. */
  many?(query: Query, items: readonly Item[]): Promise<readonly Result[]>;
  /** Whether only one statement of `one` writes. @defaultValue it is so */
  isSingle?(item: Item): boolean;
}

interface Write {
  readonly kind: WriteKind<unknown, unknown>;
  readonly item: unknown;
  /** Gives what came of it, or throws it. */
  end: () => unknown;
}

/** How many writes share a transaction at most. */
export const BATCH_SIZE = 100;

/** Fewer writes of a kind save no statement by sharing. */
const MIN_MANY = 3;

/**
 * Runs small writes of many callers. Those that come while others are under way share one transaction, and so one forced write to the disk. Those of
 * a kind also share their statements.
 */
export class SharedWrites {
  readonly #database: Database;
  readonly #batch = new Batch<Write>(BATCH_SIZE, (writes) => this.#run(writes));

  constructor(database: Database) {
    this.#database = database;
  }

  async add<Item, Result>(kind: WriteKind<Item, Result>, item: Item): Promise<Result> {
    const write: Write = { kind, item, end: () => undefined };
    await this.#batch.add(write);
    return write.end() as Result;
  }

  /** Runs a transaction that is not shared. After a wait for a lock, PostgreSQL shows it what the holder wrote. */
  transaction<Result>(work: (query: Query) => Promise<Result>): Promise<Result> {
    const isPostgres = this.#database.dialect === 'postgres';
    return this.#database.transaction(
      work,
      isPostgres ? localBounds('BEGIN ISOLATION LEVEL READ COMMITTED') : undefined,
    );
  }

  async #run(writes: readonly Write[]): Promise<void> {
    if (writes.length === 1) return this.#runAlone(writes[0]!);
    try {
      const results = await this.transaction((query) => runTogether(query, writes));
      for (const write of writes) write.end = () => results.get(write);
    } catch (error) {
      if (isQuorateError(error)) for (const write of writes) write.end = () => fail(error);
      else for (const write of writes) await this.#runAlone(write); // only one of them may be wrong
    }
  }

  /** A single statement needs no transaction around it: that saves two ways to the server. */
  async #runAlone(write: Write): Promise<void> {
    const { kind, item } = write;
    const database = this.#database;
    const work = (query: Query): Promise<unknown> => kind.one(query, item);
    try {
      const isBare = database.dialect !== 'sqlite' && (kind.isSingle?.(item) ?? true);
      const result = await (isBare ? writeBare(database, work) : this.transaction(work));
      write.end = () => result;
    } catch (error) {
      write.end = () => fail(error);
    }
  }
}

async function runTogether(query: Query, writes: readonly Write[]): Promise<Map<Write, unknown>> {
  const results = new Map<Write, unknown>();
  for (const kind of new Set(writes.map((write) => write.kind))) {
    const alike = writes.filter((write) => write.kind === kind);
    const items = alike.map(({ item }) => item);
    const all = items.length >= MIN_MANY ? await kind.many?.(query, items) : undefined;
    for (const [i, write] of alike.entries()) results.set(write, all ? all[i] : await kind.one(query, write.item));
  }
  return results;
}

/**
 * Runs statements that each commit by themselves; in a transaction, which is repeated, if the database refuses one for the sake of another transaction.
 *
 * @throws QuorateError with code `commit-unknown` when the connection ends: the write may have arrived
 */
async function writeBare<Result>(database: Database, work: (query: Query) => Promise<Result>): Promise<Result> {
  try {
    return await database.connection((query) =>
      work(query).catch((error: unknown) => {
        throw lostAnswer(error);
      }),
    );
  } catch (error) {
    if (faultOf(error) === 'conflict') return database.transaction(work);
    throw error;
  }
}

function fail(error: unknown): never {
  throw error;
}
