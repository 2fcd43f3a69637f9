/**
 * Opens an app's SQLite file with whichever driver is installed, and protects the app from other code in the process
 * that uses the same file or handle.
 */
import { existsSync, statSync } from 'node:fs';
import nodeModule from 'node:module'; // a named import could clash with a bundler's `createRequire`
import { dirname, sep } from 'node:path';
import { QuorateError } from '../../../core/errors.ts';
import { requireInstalled, missingPackageError } from '../../../core/optional-package.ts';
import { pickOptions } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import {
  sqliteDatabase,
  sqliteDatabaseOn,
  type DatabaseSettings,
  type SqliteHandle,
} from '../../../engines/sql/drivers.ts';
import type { DriverQuery } from '../../../engines/sql/query.ts';
import { sqliteQuery } from '../../../engines/sql/sqlite-query.ts';
import type { HandleSource } from '../../../engines/sql/sqlite-turns.ts';
import { borrowConnections } from '../../../engines/sql/table-access.ts';
import type { Drivers, OpenDatabase, OpenedDatabase } from './databases.ts';

/** Forces a read, since opening a handle touches neither the file nor its write-ahead log. */
const FIRST_READ = 'SELECT count(*) FROM sqlite_master';

/**
 * The settings for a file that several processes share. SQLite blocks the event loop while it waits for a lock, so the
 * busy timeout is short, and the app retries the transaction or the statement instead.
 */
const MULTI_PROCESS_PRAGMAS = `PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; ${FIRST_READ}; PRAGMA busy_timeout = 20`;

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
      await database.retryConflicts(async () => handle?.exec(MULTI_PROCESS_PRAGMAS));
      const opened = openShared(handle, (file) => new Sqlite(file), pickOptions(settings, 'clock'));
      opened.database.ownerLogging = { log: settings.log };
      return opened;
    } catch (error) {
      await close();
      throw source.error(`${source.name} names ${path}, which SQLite cannot read: ${reasonOf(error)}`);
    }
  };
}

const inodeOf = (path: string): bigint | undefined => statSync(path, { bigint: true, throwIfNoEntry: false })?.ino;

/**
 * Creates the database for a file that several processes share. It opens the file again when its write-ahead log was
 * deleted. Another copy of SQLite in this process does not see our locks, so when it closes, it checkpoints the log and
 * deletes it. Commits to the deleted log would be lost when the process exits.
 */
function openShared(first: Handle, open: (file: string) => Handle, settings: DatabaseSettings): OpenedDatabase {
  const [{ file }] = first.prepare('PRAGMA database_list').all() as [{ readonly file: string }];
  const [wal, inode, handles] = [`${file}-wal`, inodeOf(file), [first]];
  const wrapConnection = (driver: Handle) => ({ driver, query: sqliteQuery(driver), walInode: inodeOf(wal) });
  let current = wrapConnection(first);
  const lifetime = new Lifetime('the database');
  const isStale = (): boolean => !lifetime.isClosed && inodeOf(wal) !== current.walInode && inodeOf(file) === inode;
  const closeAll = (): void => {
    while (handles.length > 0) handles.pop()!.close();
  };
  const problem = `${wal} was deleted while the app had it open, as a second SQLite driver in this process does`;
  const reopen = (): void => {
    const remedy = 'two drivers can corrupt the file, so pass your own handle: openApp(sqliteDatabase(handle))';
    database.warner.warnOnce('unsafe-setting', wal, () => `${problem}; ${remedy}`);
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
  const source: HandleSource = () => {
    if (isStale()) reopen();
    return { driver: current.driver, query };
  };
  const database = sqliteDatabaseOn(source, settings);
  database.retriesBusy = true;
  return { ...borrowConnections(database), close: () => lifetime.close(closeAll) };
}

const SQLITE_DRIVERS: Drivers = {
  'node:sqlite': sqliteDriver('node:sqlite', 'DatabaseSync'),
  'better-sqlite3': sqliteDriver('better-sqlite3'),
  libsql: sqliteDriver('libsql'),
};

/**
 * Prefers the drivers that the program has already loaded. Each driver has its own copy of SQLite. Two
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
