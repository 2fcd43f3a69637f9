import { isQuorateError } from '../../core/index.js';
import { Batch } from '../messages/batch.js';
import { lostAnswer, type Database } from '../sql/database.js';
import type { Query } from '../sql/query.js';

interface Write {
  readonly work: (query: Query) => Promise<unknown>;
  /** Whether only one of its statements writes. */
  readonly isSingle: boolean;
  /** Gives what came of it, or throws it. */
  end: () => unknown;
}

/** How many writes share a transaction at most. */
const BATCH_SIZE = 100;

/** Runs small writes of many callers. Those that come while others are under way share one transaction, and so one forced write to the disk. */
export class SharedWrites {
  readonly #database: Database;
  readonly #batch = new Batch<Write>(BATCH_SIZE, (writes) => this.#run(writes));

  constructor(database: Database) {
    this.#database = database;
  }

  /**
   * @param work - runs statements; it may run again
   * @param isSingle - whether only one of them writes
   */
  async add<Result>(work: (query: Query) => Promise<Result>, isSingle = true): Promise<Result> {
    const write: Write = { work, isSingle, end: () => undefined };
    await this.#batch.add(write);
    return write.end() as Result;
  }

  async #run(writes: readonly Write[]): Promise<void> {
    if (writes.length === 1) return this.#runAlone(writes[0]!);
    try {
      const results = await this.#database.transaction(async (query) => {
        const all: unknown[] = [];
        for (const { work } of writes) all.push(await work(query));
        return all;
      });
      for (const [i, write] of writes.entries()) write.end = () => results[i];
    } catch (error) {
      if (isQuorateError(error)) for (const write of writes) write.end = () => fail(error);
      else for (const write of writes) await this.#runAlone(write); // only one of them may be wrong
    }
  }

  /** In PostgreSQL a single one needs no transaction around it: that saves two ways to the server. */
  async #runAlone(write: Write): Promise<void> {
    const database = this.#database;
    try {
      const isBare = write.isSingle && database.dialect === 'postgres';
      const result = await (isBare ? writeBare(database, write.work) : database.transaction(write.work));
      write.end = () => result;
    } catch (error) {
      write.end = () => fail(error);
    }
  }
}

/**
 * Runs statements that each commit by themselves.
 *
 * @throws QuorateError with code `commit-unknown` when the connection ends: the write may have arrived
 */
export function writeBare<Result>(database: Database, work: (query: Query) => Promise<Result>): Promise<Result> {
  return database.connection((query) =>
    work(query).catch((error: unknown) => {
      throw lostAnswer(error);
    }),
  );
}

function fail(error: unknown): never {
  throw error;
}
