/**
 * Opens an app's SQLite file with whichever driver is installed, and protects the app from other code in the process
 * that uses the same file or handle.
 */
import { existsSync, statSync } from 'node:fs';
import nodeModule from 'node:module'; // a named import could clash with a bundler's `createRequire`
import { dirname, sep } from 'node:path';
import { QuorateError } from '../../../base/core/errors.js';
import { requireInstalled, missingPackageError } from '../../../base/core/optional-package.js';
import { pickOptions } from '../../../base/core/options.js';
import { reasonOf } from '../../../base/core/reason.js';
import { sleep } from '../../../base/waiting/index.js';
import { borrowConnections } from '../../../io/sql/table-access.js';
import { type Database, type SqlConnection } from '../../../io/sql/database.js';
import { sqliteDatabase, type SqliteHandle } from '../../../io/sql/drivers.js';
import { withOwnTurns } from '../../../io/sql/pools.js';
import type { DriverQuery } from '../../../io/sql/query.js';
import { sqliteQuery } from '../../../io/sql/sqlite-query.js';
import type { Drivers, OpenDatabase, OpenedDatabase } from './databases.js';

/** Forces a read, since opening a handle touches neither the file nor its write-ahead log. */
const FIRST_READ = 'SELECT count(*) FROM sqlite_master';

/**
 * The settings for a file that several processes share. SQLite blocks the event loop while it waits for a lock, so the
 * busy timeout is short, and the app retries the transaction instead.
 */
const MULTI_PROCESS_PRAGMAS = `PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; ${FIRST_READ}; PRAGMA busy_timeout = 20`;

/** How often a call checks whether the user's transaction has ended. */
const POLL_MS = 5;
/** How long a call waits for the user's transaction to end. */
const MAX_WAIT_MS = 5000;

/** Imports a driver by a computed name, so that bundlers skip it: a native addon works only from `node_modules`. */
async function load<Module extends object>(name: string): Promise<Module> {
  try {
    return requireInstalled((await import(/* webpackIgnore: true */ /* @vite-ignore */ name)) as Module);
  } catch (cause) {
    throw missingPackageError(name, 'this database', cause);
  }
}

type Handle = SqliteHandle & { exec(text: string): unknown; close(): unknown };

/**
 * Returns the file path in a URL. On Windows it drops the slashes before a drive letter, as in
 * `sqlite:///C:/data/app.db`.
 */
function pathOf(address: string): string {
  const path = address.slice('sqlite:'.length);
  return process.platform === 'win32' ? path.replace(/^\/+(?=[a-z]:)/i, '') : path;
}

function sqliteDriver(name: string, className = 'default'): OpenDatabase {
  return async (address, settings) => {
    const { source, creates } = settings;
    const Sqlite = (await load<Record<string, new (path: string) => Handle>>(name))[className]!;
    const path = pathOf(address);
    if (!creates && !existsSync(path)) throw source.error(`${source.name} names a file that does not exist: ${path}`);
    if (!existsSync(dirname(path))) throw source.error(`${source.name} names ${path}; create its directory first`);
    let handle: Handle | undefined;
    const close = async (): Promise<void> => void handle?.close();
    try {
      handle = new Sqlite(path);
      handle.exec('PRAGMA busy_timeout = 5000');
      handle.exec(FIRST_READ);
      const database = sqliteDatabase(handle, pickOptions(settings, 'clock'));
      if (!creates) return { ...borrowConnections(database), close };
      database.ownerLogging = { log: settings.log };
      await database.retryConflicts(async () => handle?.exec(MULTI_PROCESS_PRAGMAS));
      return withReopening(database, handle, (file) => new Sqlite(file));
    } catch (error) {
      await close();
      throw source.error(`${source.name} names ${path}, which SQLite cannot read: ${reasonOf(error)}`);
    }
  };
}

const inodeOf = (path: string): bigint | undefined => statSync(path, { bigint: true, throwIfNoEntry: false })?.ino;

/**
 * Opens the file again when its write-ahead log was deleted. Another copy of SQLite in this process does not see our
 * locks, so when it closes, it checkpoints the log and deletes it. Commits to the deleted log would be lost when the
 * process exits.
 */
function withReopening(database: Database, first: Handle, open: (file: string) => Handle): OpenedDatabase {
  const [{ file }] = first.prepare('PRAGMA database_list').all() as [{ readonly file: string }];
  const [wal, inode, handles] = [`${file}-wal`, inodeOf(file), [first]];
  const wrapConnection = (driver: Handle) => ({ driver, query: sqliteQuery(driver), walInode: inodeOf(wal) });
  let current = wrapConnection(first);
  let isClosed = false;
  const isStale = (): boolean => !isClosed && inodeOf(wal) !== current.walInode && inodeOf(file) === inode;
  const closeAll = (): void => {
    while (handles.length > 0) handles.pop()!.close();
  };
  const problem = `${wal} was deleted while the app had it open, as a second SQLite driver in this process does`;
  const reopen = (): void => {
    const remedy = 'two drivers can corrupt the file, so pass your own handle: openApp(sqliteDatabase(handle))';
    database.warnOnce(wal, 'unsafe-setting', () => `${problem}; ${remedy}`);
    if (inodeOf(wal) === undefined) closeAll(); // if a new WAL file exists, closing the old handles would delete it
    // No file has this inode, so if reopening fails, `isStale` stays true and the next call tries again.
    current.walInode = -1n;
    handles.push(open(file));
    handles.at(-1)!.exec(`PRAGMA busy_timeout = 5000; ${MULTI_PROCESS_PRAGMAS}`);
    current = wrapConnection(handles.at(-1)!);
  };
  const query: DriverQuery = (text, values) => {
    if (text === 'COMMIT' && isStale()) throw new QuorateError('database-unavailable', `${problem}; try again`);
    return current.query(text, values);
  };
  const connect = async (): Promise<SqlConnection> => {
    const { release } = await database.reserve();
    try {
      if (isStale()) reopen();
      return { driver: current.driver, query, release };
    } catch (error) {
      release(false);
      throw error;
    }
  };
  const close = async (): Promise<void> => {
    isClosed = true;
    closeAll();
  };
  return { ...borrowConnections(database.through(connect)), close };
}

/**
 * Wraps the user's database so that the app's statements never interleave with the user's statements on the same
 * handle. They wait while the user has a transaction open. They also begin in a new turn of the event loop, and await
 * nothing but SQLite, so no code of the user runs before they end.
 */
export function betweenUserStatements(database: Database): Database {
  return withOwnTurns(database).through(async () => {
    for (let waitedMs = 0; waitedMs < MAX_WAIT_MS; waitedMs += POLL_MS) {
      const connection = await database.reserve();
      const handle = Object(connection.driver) as Readonly<Record<string, unknown>>;
      const isClosed = (handle['isOpen'] ?? handle['open']) === false;
      if (isClosed || (handle['inTransaction'] ?? handle['isTransaction']) !== true) return connection;
      connection.release(false);
      await sleep(database.clock, POLL_MS);
    }
    throw new Error(
      'a transaction has been open on its handle for seconds; inside one, pass its query to calls of the app',
    );
  });
}

const SQLITE_DRIVERS: Drivers = {
  'node:sqlite': sqliteDriver('node:sqlite', 'DatabaseSync'),
  'better-sqlite3': sqliteDriver('better-sqlite3'),
  libsql: sqliteDriver('libsql'),
};

/**
 * Compatibility: prefers the drivers that the program has already loaded. Each driver has its own copy of SQLite. Two
 * copies in one process do not see each other's locks, and lose writes if they share a file.
 */
export function sqliteDrivers(): Drivers {
  const files = Object.keys(nodeModule.createRequire(process.execPath).cache);
  const isLoaded = (name: string): boolean => files.some((file) => file.includes(`node_modules${sep}${name}${sep}`));
  return {
    ...Object.fromEntries(Object.entries(SQLITE_DRIVERS).filter(([name]) => isLoaded(name))),
    ...SQLITE_DRIVERS,
  };
}
