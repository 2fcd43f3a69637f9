import {
  BranchFence,
  mysqlDatabase,
  postgresDatabase,
  sqliteDatabase,
  TransactionTable,
  type Database,
  type MysqlPool,
  type PgPool,
  type SqliteHandle,
} from 'quorate/transaction';
import type { DatabaseHost } from '../../test/services/transaction/databases.ts';

/*
 * Hand-written baselines that send each protocol's statements straight to the driver. The minimal variants (the floor)
 * write just enough for crash recovery. The `InFull` variants write everything that the library does, to equivalent
 * tables. The rows are never read back.
 */

interface Connection {
  /** Runs statements one after the other. */
  run(...statements: readonly string[]): Promise<void>;
  release(): void;
}

type Connect = () => Promise<Connection>;

function connectionOf(query: (text: string) => unknown, release: () => void): Connection {
  return {
    async run(...statements) {
      for (const text of statements) await query(text);
    },
    release,
  };
}

const postgresConnector = (pool: PgPool) => async () => {
  const client = await pool.connect();
  return connectionOf(
    (text) => client.query(text, []),
    () => client.release(),
  );
};

const mysqlConnector = (pool: MysqlPool) => async () => {
  const connection = await pool.getConnection();
  return connectionOf(
    (text) => connection.query(text, []),
    () => void connection.release(),
  );
};

/** A SQLite handle allows one user at a time, so callers queue through `database`. */
function sqliteConnector(handle: SqliteHandle, database: Database): Connect {
  const query = (text: string) => (handle as SqliteHandle & { exec(text: string): unknown }).exec(text);
  return () =>
    new Promise(
      (resolve) => void database.connection(() => new Promise<void>((end) => resolve(connectionOf(query, end)))),
    );
}

type Pair = readonly [string, string];

const begin = (id: string): string =>
  `INSERT INTO hand (id, name, state, token, input, attempts, began, due) VALUES (${id}, 'transfer', 'open', 1, '{}', 0, 1, ${Date.now()})`;

const end = (id: string): string =>
  `UPDATE hand SET state = 'committed', output = '{}', due = -${Date.now()} WHERE id = ${id} AND token = 1`;

const fence = (id: string, step: string): string =>
  `INSERT INTO hand_fence (transaction_id, branch, operation, inserted_by) VALUES (${id}, '${step}', 'run', 'run')`;

/** Transactions written by hand. */
export class HandWrittenProtocols {
  /** A `Database` on the same pool, for the library to use. */
  readonly database: Database;
  #connect!: Connect;
  #count = 0;

  constructor(host: DatabaseHost) {
    this.database = host.open({
      postgresDatabase: (pool) => {
        this.#connect = postgresConnector(pool as PgPool);
        return postgresDatabase(pool);
      },
      mysqlDatabase: (pool) => {
        this.#connect = mysqlConnector(pool);
        return mysqlDatabase(pool);
      },
      sqliteDatabase: (handle) => {
        const database = sqliteDatabase(handle);
        this.#connect = sqliteConnector(handle, database);
        return database;
      },
    });
  }

  async createTable(): Promise<void> {
    await this.#run('CREATE TABLE records (id integer PRIMARY KEY, body varchar(100) NOT NULL)');
    await new BranchFence(this.database, { table: 'hand_fence' }).createTable();
    await new TransactionTable(this.database, { table: 'hand' }).createTables();
  }

  /** All statements in one local transaction. */
  local(statements: readonly string[]): Promise<void> {
    return this.#run('BEGIN', ...statements, 'COMMIT');
  }

  /** Like `local`, plus one row for a message. */
  outbox(statements: readonly string[]): Promise<void> {
    return this.local([...statements, this.#record()]);
  }

  /**
   * Runs each statement in its own transaction. The first also inserts the saga's row, and the second marks it
   * committed.
   */
  async saga([first, second]: Pair): Promise<void> {
    const id = this.#newId();
    await this.local([first, begin(id)]);
    await this.local([second, end(id)]);
  }

  /** Like `saga`, plus a fence row per step. */
  async sagaInFull([first, second]: Pair): Promise<void> {
    const id = this.#newId();
    await this.local([fence(id, 'debit'), first, begin(id)]);
    await this.local([fence(id, 'credit'), second, end(id)]);
  }

  /** Prepares one branch per statement in sequence, records the decision, then commits all branches concurrently. */
  async xa(statements: readonly string[]): Promise<void> {
    const commits: (() => Promise<void>)[] = [];
    for (const statement of statements) commits.push(await this.#prepare([statement]));
    await this.#run(this.#record());
    await Promise.all(commits.map((commit) => commit()));
  }

  /**
   * Like `xa`, plus a lock timeout and rows for the transaction, its results and the fence. Omits the final status
   * update, because no caller waits for it.
   */
  async xaInFull([first, second]: Pair): Promise<void> {
    const id = this.#newId();
    const isPostgres = this.database.dialect === 'postgres';
    const limit = isPostgres ? 'SET LOCAL lock_timeout = 3000' : 'SET innodb_lock_wait_timeout = 50';
    const result = (step: string) => `INSERT INTO hand_steps VALUES (${id}, '${step}', '{}')`;
    const decide = `UPDATE hand SET state = 'committing', output = '{}' WHERE id = ${id} AND token = 1`;
    await this.#run(begin(id));
    const commits = [await this.#prepare([limit, fence(id, 'debit'), first])];
    await this.#run(result('debit'));
    commits.push(await this.#prepare([limit, fence(id, 'credit'), second]));
    await (isPostgres
      ? this.#run(`WITH added AS (${result('credit')}) ${decide}`)
      : this.local([decide, result('credit')]));
    await Promise.all(commits.map((commit) => commit()));
  }

  /** @returns a function that commits the prepared branch */
  async #prepare(statements: readonly string[]): Promise<() => Promise<void>> {
    const name = this.#newId();
    if (this.database.dialect === 'postgres') {
      await this.#run('BEGIN', ...statements, `PREPARE TRANSACTION ${name}`);
      return () => this.#run(`COMMIT PREPARED ${name}`);
    }
    const connection = await this.#connect(); // an XA branch is bound to its connection
    await connection.run(`XA START ${name}`, ...statements, `XA END ${name}`, `XA PREPARE ${name}`);
    return () => connection.run(`XA COMMIT ${name}`).finally(() => connection.release());
  }

  #newId(): string {
    return `'transfer-${++this.#count}'`;
  }

  #record(): string {
    return `INSERT INTO records VALUES (${++this.#count}, 'done')`;
  }

  async #run(...statements: readonly string[]): Promise<void> {
    const connection = await this.#connect();
    await connection.run(...statements).finally(() => connection.release());
  }
}
