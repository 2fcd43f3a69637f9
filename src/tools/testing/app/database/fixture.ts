/**
 * Prepares the user's in-process database for a simulated test app, and restores its data afterwards, so that every run
 * starts with the same rows.
 */
import type { Cancel } from '../../../../core/clock.ts';
import { InvalidOptionError } from '../../../../core/errors.ts';
import { Database } from '../../../../engines/sql/database.ts';
import { loadPg } from '../../../../services/app/node/databases.ts';
import { appTableNames } from '../../../../services/app/node/location.ts';
import { openOnDatabase } from '../../../../services/app/node/sql.ts';
import { sqlStoreOn } from '../../../../services/coordination/sql/sql-store.ts';
import type { AppWorld } from '../world.ts';
import { selectText, type Backend } from './backend.ts';
import { PgliteBackend } from './pglite.ts';
import { SharedSession } from './session.ts';
import { SqliteBackend } from './sqlite.ts';
import type { PgliteHandle, TestSqliteHandle } from './types.ts';

const fixtures = new WeakMap<object, DatabaseFixture>();

/**
 * Creates quorate's tables in the user's database, and takes a snapshot of its data. `exploration` identifies the
 * current `exploreFaults` call, if any, so that its many runs create the tables only once.
 */
export async function prepareDatabase(handle: object, exploration: object | undefined): Promise<DatabaseFixture> {
  if (isClosed(handle)) throw new InvalidOptionError('database', 'closed', 'open');
  const fixture = fixtures.get(handle) ?? new DatabaseFixture(handle, await createBackend(handle));
  fixtures.set(handle, fixture);
  await fixture.prepare(exploration);
  return fixture;
}

function isClosed(handle: object): boolean {
  const { closed, open, isOpen = open } = Object(handle) as Readonly<Record<string, unknown>>;
  return closed === true || isOpen === false;
}

async function createBackend(value: object): Promise<Backend> {
  const handle = Object(value) as PgliteHandle & TestSqliteHandle;
  if (typeof handle.execProtocolRawStream === 'function') {
    await handle.waitReady;
    return new PgliteBackend(handle, await loadPg());
  }
  if (typeof (handle.inTransaction ?? handle.isTransaction) === 'boolean') return new SqliteBackend(handle);
  const allowed = 'a current PGlite, or a database of node:sqlite, better-sqlite3 or libsql';
  throw new InvalidOptionError('database', typeof value, allowed);
}

/** Manages one database that several test apps use in turn. */
export class DatabaseFixture {
  readonly #handle: object;
  readonly #backend: Backend;
  #schema: string | undefined;
  /** Identifies the call of `exploreFaults` for which quorate's tables were created. */
  #exploration: object | undefined;
  #restore = (): void => {};
  #detach: Cancel | undefined;

  constructor(handle: object, backend: Backend) {
    this.#handle = handle;
    this.#backend = backend;
  }

  async prepare(exploration: object | undefined): Promise<void> {
    const backend = this.#backend;
    this.#detach?.(); // a failed test may have left its app open
    if (backend.isInTransaction) throw new InvalidOptionError('database', 'in a transaction', 'idle; commit first');
    if (exploration === undefined || exploration !== this.#exploration) {
      const query = (text: string, values: unknown[]): unknown => backend.execute({ text, values });
      const database = new Database({ dialect: backend.dialect, connect: () => ({ query, release() {} }) });
      // Do not wait for a turn of the event loop: the global timers may still be simulated by a test app that was left
      // open.
      database.needsOwnTurn = false;
      if (backend.dialect === 'postgres') [this.#schema] = selectText(backend, 'SELECT current_schema()').flat();
      // Simulated processes use the plain store tables, which the app adopts.
      const store = sqlStoreOn(
        { database, listen: undefined, schema: this.#schema },
        { prefix: appTableNames().store },
      );
      await store.createTables().finally(() => store.close());
      await (
        await openOnDatabase({ engine: 'database', database, schema: this.#schema, prefix: undefined }, {})
      ).close();
      this.#exploration = exploration;
    }
    this.#restore = backend.snapshot();
    this.#restore();
  }

  /**
   * Connects the database to a simulation (`world`), which must already have replaced the global clocks and random
   * generators. The returned function disconnects the database and restores the snapshot.
   */
  attach(world: AppWorld): Cancel {
    const endSimulation = world.test.enter(() => this.#backend.simulate());
    const session = (world.database = new SharedSession(world, this.#backend, this.#schema, () =>
      isClosed(this.#handle),
    ));
    const detach = (): void => {
      if (this.#detach !== detach) return;
      this.#detach = undefined;
      if (isClosed(this.#handle)) return;
      session.close();
      endSimulation();
      this.#restore();
    };
    return (this.#detach = detach);
  }
}
