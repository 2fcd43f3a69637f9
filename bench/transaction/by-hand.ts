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
import type { DatabaseHost } from '../../test/services/transaction/databases.js';

/*
 * Each protocol given to the driver without the library. The floor writes the least from which a crash could be repaired. The other way writes all
 * that the library does, in tables like its own. Nothing here reads these rows again.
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

type Pair = readonly [string, string];

const begin = (id: string): string =>
  `INSERT INTO hand (id, name, state, token, input, attempts, began, due) VALUES (${id}, 'transfer', 'open', 1, '{}', 0, 1, ${Date.now()})`;

const end = (id: string): string =>
  `UPDATE hand SET state = 'committed', output = '{}', due = -${Date.now()} WHERE id = ${id} AND token = 1`;

const fence = (id: string, step: string): string =>
  `INSERT INTO hand_fence (transaction_id, branch, operation, inserted_by) VALUES (${id}, '${step}', 'run', 'run')`;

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

  async createTable(): Promise<void> {
    await this.#run('CREATE TABLE records (id integer PRIMARY KEY, body varchar(100) NOT NULL)');
    await new BranchFence(this.database, { table: 'hand_fence' }).createTable();
    await new TransactionTable(this.database, { table: 'hand' }).createTables();
  }

  /** All statements in one local transaction. */
  local(statements: readonly string[]): Promise<void> {
    return this.#run('BEGIN', ...statements, 'COMMIT');
  }

  /** The same with a row for a message. */
  outbox(statements: readonly string[]): Promise<void> {
    return this.local([...statements, this.#record()]);
  }

  /** Each statement in a local transaction. The first one adds a row by which an open saga is found, and the second one ends that. */
  async saga([first, second]: Pair): Promise<void> {
    const id = this.#newId();
    await this.local([first, begin(id)]);
    await this.local([second, end(id)]);
  }

  /** The same with a row in the fence for each step. */
  async sagaInFull([first, second]: Pair): Promise<void> {
    const id = this.#newId();
    await this.local([fence(id, 'debit'), first, begin(id)]);
    await this.local([fence(id, 'credit'), second, end(id)]);
  }

  /** Each statement in a prepared branch, one after the other as steps are; a row for the decision; then all commit at once. */
  async xa(statements: readonly string[]): Promise<void> {
    const commits: (() => Promise<void>)[] = [];
    for (const statement of statements) commits.push(await this.#prepare([statement]));
    await this.#run(this.#record());
    await Promise.all(commits.map((commit) => commit()));
  }

  /** The same with rows for the transaction, its results and the fence, and a limit on waits for locks. Its end is left out: no caller waits for that. */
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

  /** @returns what commits it */
  async #prepare(statements: readonly string[]): Promise<() => Promise<void>> {
    const name = this.#newId();
    if (this.database.dialect === 'postgres') {
      await this.#run('BEGIN', ...statements, `PREPARE TRANSACTION ${name}`);
      return () => this.#run(`COMMIT PREPARED ${name}`);
    }
    const connection = await this.#connect(); // the branch stays with it
    await connection.run(`XA START ${name}`, ...statements, `XA END ${name}`, `XA PREPARE ${name}`);
    return () => connection.run(`XA COMMIT ${name}`).finally(() => connection.release());
  }

  #newId(): string {
    return `'transfer-${++this.#count}'`;
  }

  #record(): string {
    return `INSERT INTO records VALUES (${++this.#count}, 'done')`;
  }

  async #run(...texts: readonly string[]): Promise<void> {
    const connection = await this.#connect();
    await connection.run(...texts).finally(() => connection.release());
  }
}
