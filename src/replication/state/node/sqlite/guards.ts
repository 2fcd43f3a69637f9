/** Keeps a user's SQL from silently giving different or outdated results. */
import type * as Sqlite from 'node:sqlite';
import type { DatabaseSync, SQLInputValue, SQLOutputValue } from 'node:sqlite';

/** The functions that never give the same result on two members. */
const NONDETERMINISTIC = ['random', 'randomblob', 'current_date', 'current_time', 'current_timestamp'];

/** The date functions, each with the position of its time value. Without that argument, they read the clock. */
const DATE_FUNCTIONS = { date: 0, time: 0, datetime: 0, julianday: 0, unixepoch: 0, timediff: 0, strftime: 1 };

/** The arguments with which a date function reads the server's clock or time zone. */
const CLOCK_VALUE = /^(now|subsec|subsecond)$/i;
const LOCAL_ARGUMENT = /^(now|localtime|utc)$/i;

/** Loads `node:sqlite` on first use, so that the other exports of the entry work in runtimes without it. */
export function loadSqlite(): typeof Sqlite {
  return process.getBuiltinModule('node:sqlite');
}

/**
 * Replaces the functions that would make members diverge, wherever they are called: in a statement, a trigger or a
 * column's default. Returns the connection that computes dates, which the caller must close.
 */
export function refuseNondeterminism(db: DatabaseSync): DatabaseSync {
  const refuse = (call: string): never => {
    throw new Error(`${call} would differ between members; compute the value first, and put it into the command`);
  };
  for (const name of NONDETERMINISTIC) db.function(name, { varargs: true }, () => refuse(name));
  const builtIn = new (loadSqlite().DatabaseSync)(':memory:', { readBigInts: true });
  for (const [name, at] of Object.entries(DATE_FUNCTIONS)) {
    db.function(name, { varargs: true, deterministic: true, useBigIntArguments: true }, (...values) => {
      const texts = values.slice(at).map((value) => (typeof value === 'string' ? value : ''));
      if (CLOCK_VALUE.test(texts[0] ?? 'now') || texts.some((text) => LOCAL_ARGUMENT.test(text)))
        refuse(`${name} with the current time or the local time zone`);
      const sql = `SELECT ${name}(${values.map(() => '?').join()}) AS result`;
      return builtIn.prepare(sql).get(...values)!['result']!;
    });
  }
  return builtIn;
}

/** Makes `prepare` refuse several statements, of which SQLite would run only the first. */
export function refuseIgnoredStatements(db: DatabaseSync): void {
  const prepare = db.prepare.bind(db);
  db.prepare = (sql, ...options) => {
    const statement = prepare(sql, ...options);
    const rest = sql.slice(statement.sourceSQL.length).replace(/--.*|\/\*[^]*?(\*\/|$)|[\s;]/g, '');
    if (rest !== '')
      throw new Error('the SQL has several statements, but prepare runs only one; split it, or use exec');
    return statement;
  };
}

interface RowSource {
  all(...values: SQLInputValue[]): Record<string, SQLOutputValue>[];
  iterate: unknown;
}

/**
 * Prevents a read transaction from outlasting a call. All queries share the connection, so they would not see later
 * commands, even after a linearizable read.
 */
export function keepReadsCurrent(db: DatabaseSync): DatabaseSync {
  const { SQLITE_TRANSACTION, SQLITE_SAVEPOINT, SQLITE_DENY, SQLITE_OK } = loadSqlite().constants;
  db.setAuthorizer((action) =>
    action === SQLITE_TRANSACTION || action === SQLITE_SAVEPOINT ? SQLITE_DENY : SQLITE_OK,
  );
  const readEagerly = <Source>(source: Source): Source => {
    const rows = source as RowSource;
    rows.iterate = (...values: SQLInputValue[]) => rows.all(...values).values();
    return source;
  };
  const [prepare, createTagStore] = [db.prepare.bind(db), db.createTagStore.bind(db)];
  db.prepare = (...values) => readEagerly(prepare(...values));
  db.createTagStore = (...values) => readEagerly(createTagStore(...values));
  return db;
}
