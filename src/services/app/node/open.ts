import { QuorateError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { closeOnSignals } from '../../../core/waiting/close-on-signals.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import { refuseListedSagas } from '../../transaction/coordinator/options.ts';
import type { App, AppEngine, RunningApp } from '../app.ts';
import { createApp } from '../create-app.ts';
import {
  parseDatabaseLocation,
  readAppUrl,
  type AppLocation,
  type DatabaseLocation,
  type ServerLocation,
} from './location.ts';
import { APP_KEYS, type AppOptions, type DatabaseAppOptions } from './options.ts';
import { waitForServer } from './wait-for-server.ts';
import '../embedded/add-job-type.ts';

/**
 * Opens an application with a `state` on the engine that a URL names. This is a copy of the last overload. It comes
 * first so that a URL of type `any` does not match the `Database` overload.
 */
export function openApp<State extends AnyState = never>(
  url: [State] extends [never] ? never : string | undefined,
  options?: AppOptions<State>,
): Promise<RunningApp<State>>;
/**
 * Opens all parts of an application on your own pool or SQLite handle, and creates missing tables. Closing the app
 * leaves the database open.
 *
 * @param database - what `postgresDatabase`, `mysqlDatabase` or `sqliteDatabase` returns
 * @throws QuorateError with code `not-supported` for the options `state`, `tls` and `encryption`
 * @throws QuorateError with code `missing-table` if tables were lost, or `invalid-option` if their schema is ambiguous
 * @throws QuorateError with code `no-permission`, `unavailable`, `timeout`, `unauthorized` or `wrong-server`
 */
export function openApp(
  database: Database,
  options?: DatabaseAppOptions,
): Promise<RunningApp & Required<Pick<App, 'database'>>>;
/**
 * Opens all parts of an application on the engine that a URL names, and loads only that engine. On a database server it
 * creates missing tables. A member or a client resolves without waiting for a leader.
 *
 * On PostgreSQL, an app stays where its tables are, and adopts an existing `connectPostgres` store. A new app goes into
 * the schema `quorate`, unless it names a schema or its connection has a search path of its own. It uses the first
 * schema of the path instead if its role may not create `quorate`, or if a role has that name.
 *
 * If the schema `quorate` already has such a store and your role is also named `quorate`, the store's tables
 * `sessions`, `entries` and `store` shadow your own tables with those names. Qualify yours with their schema, as in
 * `public.sessions`.
 *
 * @param url - `memory:`, `quorate://a=HOST:PORT,b=HOST:PORT`, `sqlite:FILE`, `postgres://`, `mysql://`, `mariadb://`
 *   or `redis://`. The command line reads the same URL from `QUORATE_URL`. `undefined` is refused.
 * @throws QuorateError with code `invalid-option` for an invalid URL, or for members on non-loopback addresses without
 *   `secret` or `tls`
 * @throws QuorateError with code `not-supported` for a `state` on an external database
 * @throws QuorateError with code `missing-table` if tables were lost
 * @throws QuorateError with code `missing-package`, `unavailable`, `timeout`, `unauthorized` or `wrong-server`
 * @throws whatever `openMember` throws, such as `journal-mismatch` for a directory that another function, such as
 *   `openStore`, created
 */
export function openApp<State extends AnyState = AnyState>(
  url: string | undefined,
  options?: AppOptions<State>,
): Promise<RunningApp<State>>;
export async function openApp<State extends AnyState>(
  target: Database | string | undefined,
  options: AppOptions<State> & DatabaseAppOptions = {},
): Promise<RunningApp<State>> {
  const { prefix } = options;
  const isDatabase = typeof (Object(target) as Partial<Database>).dialect === 'string';
  const location = isDatabase ? parseDatabaseLocation(target as Database, prefix) : await readAppUrl(target);
  refuseListedSagas(options, 'sagas');
  if (isDatabase) checkOptionKeys('openApp', options, `${APP_KEYS} prefix`);
  else checkOptionKeys('openApp', options as AppOptions<State>, APP_KEYS);
  const open = (): Promise<AppEngine> => openEngine(location, options);
  const engine = await (isDatabase || 'url' in location ? waitForServer(options, open) : open());
  return Lifetime.closeOnFailure(engine, async () => {
    const state = options.state && engine.state;
    return closeOnSignals(createApp({ ...engine, state } as unknown as AppEngine<State>, options), options);
  });
}

export async function openEngine(location: AppLocation | DatabaseLocation, options: AppOptions): Promise<AppEngine> {
  switch (location.engine) {
    case 'memory':
      if (options.state === undefined) return (await import('../memory.ts')).memoryEngine(options);
      return (await import('./cluster.ts')).openMemoryMember(options);
    case 'embedded':
      return (await import('./cluster.ts')).openClusterEngine(location, options);
    case 'sql':
      refuseUnsupported(location, options);
      return (await import('./sql.ts')).openSql(location, options);
    case 'database':
      refuseUnsupported(location, options);
      return (await import('./sql.ts')).openOnDatabase(location, options);
    case 'redis':
      refuseUnsupported(location, options);
      return (await import('./redis.ts')).openRedis(location, options);
  }
}

function refuseUnsupported(location: ServerLocation | DatabaseLocation, options: AppOptions): void {
  const name = 'url' in location ? location.url.split(':')[0] : location.database.dialect;
  const remedies = {
    state: 'use quorate://, or leave it out and keep that data in the server yourself',
    encryption: "leave it out, and encrypt the server's disk",
    tls: 'leave it out, and add tls=true or ca-file=FILE to the URL, or set up TLS in your pool',
  };
  for (const [option, remedy] of Object.entries(remedies))
    if (options[option as keyof typeof remedies])
      throw new QuorateError('not-supported', `an app on ${name} cannot take the option ${option}; ${remedy}`);
}
