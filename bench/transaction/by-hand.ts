import {
  mysqlDatabase,
  postgresDatabase,
  sqliteDatabase,
  type Database,
  type MysqlPool,
  type PgPool,
  type SqliteHandle,
} from 'quorate/transaction';
import type { DatabaseHost } from '../../test/transaction/databases.js';

/*
 * The floor of each protocol: the fewest statements that it can do with, given to the driver without the library. Nothing here recovers from a crash.
 */

interface Connection {
  /** Runs statements one after the other. */
  run(...texts: readonly string[]): Promise<void>;
  release(): void;
}

type Connect = () => Promise<Connection>;

function connectionOf(query: (text: string) => unknown, release: () => void): Connection {
  return {
    async run(...texts) {
      for (const text of texts) await query(text);
    },
    release,
  };
}

const byPostgres = (pool: PgPool) => async () => {
  const client = await pool.connect();
  return connectionOf(
    (text) => client.query(text, []),
    () => client.release(),
  );
};

const byMysql = (pool: MysqlPool) => async () => {
  const connection = await pool.getConnection();
  return connectionOf(
    (text) => connection.query(text, []),
    () => void connection.release(),
  );
};

/** A handle has one user at a time: `database` keeps the queue. */
function bySqlite(handle: SqliteHandle, database: Database): Connect {
  const query = (text: string) => (handle as SqliteHandle & { exec(text: string): unknown }).exec(text);
  return () =>
    new Promise((lend) => void database.connection(() => new Promise<void>((end) => lend(connectionOf(query, end)))));
}

/** Transactions written by hand. */
export class ByHand {
  /** The same pool, for the library. */
  readonly database: Database;
  #connect!: Connect;
  #count = 0;

  constructor(host: DatabaseHost) {
    this.database = host.open({
      postgresDatabase: (pool) => {
        this.#connect = byPostgres(pool as PgPool);
        return postgresDatabase(pool);
      },
      mysqlDatabase: (pool) => {
        this.#connect = byMysql(pool);
        return mysqlDatabase(pool);
      },
      sqliteDatabase: (handle) => {
        const database = sqliteDatabase(handle);
        this.#connect = bySqlite(handle, database);
        return database;
      },
    });
  }

  createTable(): Promise<void> {
    return this.#run('CREATE TABLE records (id integer PRIMARY KEY, body varchar(100) NOT NULL)');
  }

  /** All statements in one local transaction. */
  local(statements: readonly string[]): Promise<void> {
    return this.#run('BEGIN', ...statements, 'COMMIT');
  }

  /** The same with a row for a message. */
  outbox(statements: readonly string[]): Promise<void> {
    return this.local([...statements, this.#record()]);
  }

  /** Each statement in a local transaction, with a row that says that it was done. */
  async saga(statements: readonly string[]): Promise<void> {
    for (const statement of statements) await this.local([statement, this.#record()]);
  }

  /** Each statement in a prepared branch, one after the other as steps are; a row for the decision; then all commit at once. */
  async xa(statements: readonly string[]): Promise<void> {
    const commits: (() => Promise<void>)[] = [];
    for (const statement of statements) commits.push(await this.#prepare(`'branch-${++this.#count}'`, statement));
    await this.#run(this.#record());
    await Promise.all(commits.map((commit) => commit()));
  }

  /** @returns what commits it */
  async #prepare(name: string, statement: string): Promise<() => Promise<void>> {
    if (this.database.dialect === 'postgres') {
      await this.#run('BEGIN', statement, `PREPARE TRANSACTION ${name}`);
      return () => this.#run(`COMMIT PREPARED ${name}`);
    }
    const connection = await this.#connect(); // the branch stays with it
    await connection.run(`XA START ${name}`, statement, `XA END ${name}`, `XA PREPARE ${name}`);
    return () => connection.run(`XA COMMIT ${name}`).finally(() => connection.release());
  }

  #record(): string {
    return `INSERT INTO records VALUES (${++this.#count}, 'done')`;
  }

  async #run(...texts: readonly string[]): Promise<void> {
    const connection = await this.#connect();
    await connection.run(...texts).finally(() => connection.release());
  }
}
