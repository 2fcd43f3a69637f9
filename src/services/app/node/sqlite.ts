import { existsSync } from 'node:fs';
import nodeModule from 'node:module'; // many bundles declare `createRequire` in a banner
import { dirname, sep } from 'node:path';
import { notLoaded } from '../../../base/core/optional-package.js';
import { pickOptions } from '../../../base/core/options.js';
import { reasonOf } from '../../../base/core/reason.js';
import { borrowed } from '../../../io/sql/access.js';
import { sqliteDatabase, type SqliteHandle } from '../../../io/sql/drivers.js';
import { type Drivers, type Open } from './databases.js';

/** SQLite blocks the event loop while it waits for a lock. So an app waits briefly, and retries the transaction. */
const SHARED_SQLITE = 'PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA busy_timeout = 20';

async function load<Module>(name: string, path = name): Promise<Module> {
  try {
    return (await import(path)) as Module;
  } catch (cause) {
    throw notLoaded(name, 'this database', cause);
  }
}

type SqliteClass = new (path: string) => SqliteHandle & { exec(text: string): unknown; close(): unknown };

function sqliteDriver(name: string, className = 'default'): Open {
  return async (address, settings) => {
    const { source, creates } = settings;
    const Sqlite = (await load<Record<string, SqliteClass>>(name))[className]!;
    const path = address.slice('sqlite:'.length);
    if (!creates && !existsSync(path)) throw source.error(`${source.name} names a file that does not exist: ${path}`);
    if (!existsSync(dirname(path))) throw source.error(`${source.name} names ${path}; create its directory first`);
    let handle: InstanceType<SqliteClass> | undefined;
    const close = async (): Promise<void> => void handle?.close();
    try {
      handle = new Sqlite(path);
      handle.exec('PRAGMA busy_timeout = 5000');
      handle.prepare('SELECT name FROM sqlite_master').all(); // the first statement that reads the file
      const database = sqliteDatabase(handle, pickOptions(settings, 'clock'));
      if (creates) await database.retryConflicts(async () => handle?.exec(SHARED_SQLITE));
      return { ...borrowed(database), close };
    } catch (error) {
      await close();
      throw source.error(`${source.name} names ${path}, which SQLite cannot read: ${reasonOf(error)}`);
    }
  };
}

const candidates: Drivers = {
  'node:sqlite': sqliteDriver('node:sqlite', 'DatabaseSync'),
  'better-sqlite3': sqliteDriver('better-sqlite3'),
  libsql: sqliteDriver('libsql'),
};

/**
 * Compatibility: prefers the drivers that the program has loaded. Each brings its own copy of SQLite, and two copies in one process
 * do not see each other's locks: on one file, they lose writes.
 */
export function sqliteDrivers(): Drivers {
  const files = Object.keys(nodeModule.createRequire(process.execPath).cache);
  const isLoaded = (name: string): boolean => files.some((file) => file.includes(`node_modules${sep}${name}${sep}`));
  return { ...Object.fromEntries(Object.entries(candidates).filter(([name]) => isLoaded(name))), ...candidates };
}
