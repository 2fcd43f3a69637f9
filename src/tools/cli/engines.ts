import type { EngineTlsOptions } from '../../io/client/tls.js';
import type { Database } from '../../io/sql/database.js';
import { driverUrl, readStoreUrl } from '../../services/app/node/url.js';
import type { ConnectStoreOptions } from '../../services/coordination/node/member.js';
import { wrong, type parseOptions } from './shell.js';
import { appUrlOf, STORE_OPTIONS, storeChoice, warnOfIgnoredUrl, type StoreChoice } from './store/choice.js';
import { connectionOf, given } from './store/connect.js';
import { LIMIT, openDatabase, requireTable, schemaWith } from './transactions/load.js';

/** The command-line options that select a job or stream engine. */
export const ENGINE_OPTIONS = { ...STORE_OPTIONS, database: { type: 'string' }, prefix: { type: 'string' } } as const;

/** The location of an engine: a database, another server, or cluster members. */
export type EnginePlace = { readonly database: string; readonly prefix: string | undefined } | StoreChoice;

type Values = ReturnType<typeof parseOptions<typeof ENGINE_OPTIONS>>['values'];

/** Determines the engine to use. Options take precedence over the environment. @throws UsageError */
export function placeOf(values: Values, environment: NodeJS.ProcessEnv): EnginePlace {
  const options = (['member', 'database', 'store'] as const).filter((name) => values[name] !== undefined);
  const variables = ['QUORATE_MEMBERS', 'QUORATE_DATABASE', 'QUORATE_STORE'].filter((name) => environment[name]);
  const [first = appUrlOf(environment)?.name, second] =
    options.length > 0 ? options.map((name) => `--${name}`) : variables;
  if (first === undefined)
    throw wrong(
      'no engine is given: set QUORATE_URL, or use --member ID=HOST:PORT for each member, --database URL or --store redis://HOST',
    );
  if (second !== undefined) throw wrong(`${first} and ${second} name two engines; give one of them as an option`);
  if (!/database/i.test(first)) {
    if (values.prefix !== undefined)
      throw wrong('--prefix works only with --database; for other engines, add ?prefix= to --store or QUORATE_URL');
    return storeChoice(values, environment);
  }
  if (values.cluster !== undefined) throw wrong('--cluster works only with --member');
  if (values.group !== undefined) throw wrong('--group works only with --member');
  if (values.database === undefined) warnOfIgnoredUrl(first, environment);
  return { database: values.database ?? environment['QUORATE_DATABASE']!, prefix: values.prefix };
}

/** Shorter than the command's timeout, so that the error says why the members do not answer. */
const CALL_MS = 4000;

type Limited<Options> = Options & typeof LIMIT;

/** How to open jobs, or streams, on each engine. */
export interface Engines<Opened> {
  /** The name of the stored items for messages, such as `queues`. */
  readonly kept: string;
  /** The default table prefix, and the suffix of one table whose existence is checked. */
  readonly tables: readonly [prefix: string, table: string];
  readonly sql: (options: Limited<{ database: Database; prefix: string }>, schema?: string) => Opened;
  /** Resolves with `null` unless the command names an app on a database or Redis. */
  readonly app: (choice: StoreChoice) => Promise<Opened | null>;
  readonly members: (options: Limited<ConnectStoreOptions>, choice: StoreChoice) => Promise<Opened>;
  readonly redis: (options: Limited<{ url: string; prefix?: string; tls?: EngineTlsOptions }>) => Promise<Opened>;
  /** Handles any other `--store` URL. @throws UsageError */
  readonly other: (url: string, limit: typeof LIMIT) => Promise<Opened>;
}

/** Opens the selected engine, runs `use`, and closes the engine. @throws UsageError */
export async function withEngine<Opened extends AsyncDisposable, Result>(
  at: EnginePlace,
  engines: Engines<Opened>,
  use: (opened: Opened) => Promise<Result>,
): Promise<Result> {
  if (!('database' in at)) {
    await using opened = (await engines.app(at)) ?? (await connect(at, engines));
    return await use(opened);
  }
  const pool = await openDatabase(at.database);
  try {
    const { prefix = engines.tables[0] } = at;
    const table = `${prefix}_${engines.tables[1]}`;
    const schema = await schemaWith(pool, table);
    await using opened = engines.sql({ database: pool.database, prefix, ...LIMIT }, schema);
    const remedy = `name the prefix of your ${engines.kept} with --prefix, or run your program once to create the tables`;
    if (schema === undefined) await requireTable(pool.database, table, remedy);
    return await use(opened);
  } finally {
    await pool.close();
  }
}

async function connect<Opened>(choice: StoreChoice, { members, redis, other }: Engines<Opened>): Promise<Opened> {
  if (choice.url === null)
    return members({ ...(await connectionOf(choice)), ...LIMIT, callTimeoutMs: CALL_MS }, choice);
  if (!/^rediss?(\+sentinel|\+cluster)?:/.test(choice.url)) return other(choice.url, LIMIT);
  const url = await readStoreUrl(choice.url, ['prefix'], { name: '--store', error: wrong });
  return redis({ url: driverUrl(url), ...given({ tls: url.tls, prefix: url.parameters['prefix'] }), ...LIMIT });
}
