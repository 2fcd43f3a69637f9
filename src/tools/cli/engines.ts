/** Selects and opens the engine for the `quorate jobs` and `quorate stream` commands. */
import type { EngineTlsOptions } from '../../engines/client/tls.ts';
import type { Database } from '../../engines/sql/database.ts';
import { driverUrl, readStoreUrl } from '../../services/app/node/url.ts';
import type { ConnectStoreOptions } from '../../services/coordination/node/member.ts';
import { usageError, type parseOptions } from './shell.ts';
import { readAppUrl, STORE_OPTIONS, resolveStoreChoice, refuseSecondUrl, type StoreChoice } from './store/choice.ts';
import { resolveConnection, definedOnly } from './store/connect.ts';
import { COMMAND_TIMEOUT, openDatabase, requireTable, findSchemaWithTable } from './transactions/load.ts';

/** The command-line options that select a job or stream engine. */
export const ENGINE_OPTIONS = { ...STORE_OPTIONS, database: { type: 'string' }, prefix: { type: 'string' } } as const;

/** The location of an engine: a database, another server, or cluster members. */
export type EngineLocation = { readonly database: string; readonly prefix: string | undefined } | StoreChoice;

type Values = ReturnType<typeof parseOptions<typeof ENGINE_OPTIONS>>['values'];

/** Determines the engine to use. Options take precedence over the environment. @throws UsageError */
export function resolveEngineLocation(values: Values, environment: NodeJS.ProcessEnv): EngineLocation {
  const options = (['member', 'database', 'store'] as const).filter((name) => values[name] !== undefined);
  const variables = ['QUORATE_MEMBERS', 'QUORATE_DATABASE', 'QUORATE_STORE'].filter((name) => environment[name]);
  const [first = readAppUrl(environment)?.name, second] =
    options.length > 0 ? options.map((name) => `--${name}`) : variables;
  if (first === undefined)
    throw usageError(
      'no engine is given: set QUORATE_URL, or use --member ID=HOST:PORT for each member, --database URL or --store redis://HOST',
    );
  if (second !== undefined) throw usageError(`${first} and ${second} name two engines; give one of them as an option`);
  if (!/database/i.test(first)) {
    if (values.prefix !== undefined)
      throw usageError(
        '--prefix works only with --database; for other engines, add ?prefix= to --store or QUORATE_URL',
      );
    return resolveStoreChoice(values, environment);
  }
  if (values.cluster !== undefined) throw usageError('--cluster works only with --member');
  if (values.group !== undefined) throw usageError('--group works only with --member');
  if (values.database === undefined) refuseSecondUrl(first, environment);
  return { database: values.database ?? environment['QUORATE_DATABASE']!, prefix: values.prefix };
}

/**
 * The timeout of one call to the cluster members. It is shorter than the command's timeout, so that the error says why
 * the members do not answer.
 */
const CALL_TIMEOUT_MS = 4000;

type WithTimeout<Options> = Options & typeof COMMAND_TIMEOUT;

/** How to open jobs, or streams, on each engine. */
export interface EngineOpeners<Client> {
  /** The name of the stored items for messages, such as `queues`. */
  readonly noun: string;
  /** The default table prefix, and the suffix of one table whose existence is checked. */
  readonly tables: readonly [prefix: string, table: string];
  readonly sql: (options: WithTimeout<{ database: Database; prefix: string }>, schema?: string) => Client;
  /** Resolves with `null` unless the command names an app on a database or Redis. */
  readonly app: (choice: StoreChoice) => Promise<Client | null>;
  readonly members: (options: WithTimeout<ConnectStoreOptions>, choice: StoreChoice) => Promise<Client>;
  readonly redis: (options: WithTimeout<{ url: string; prefix?: string; tls?: EngineTlsOptions }>) => Promise<Client>;
  /** Handles any other `--store` URL. @throws UsageError */
  readonly other: (url: string, timeout: typeof COMMAND_TIMEOUT) => Promise<Client>;
}

/** Opens the selected engine, runs `use`, and closes the engine. @throws UsageError */
export async function withEngine<Client extends AsyncDisposable, Result>(
  location: EngineLocation,
  engines: EngineOpeners<Client>,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  if (!('database' in location)) {
    await using client = (await engines.app(location)) ?? (await connect(location, engines));
    return await use(client);
  }
  const pool = await openDatabase(location.database);
  try {
    const { prefix = engines.tables[0] } = location;
    const table = `${prefix}_${engines.tables[1]}`;
    const schema = await findSchemaWithTable(pool, table);
    await using client = engines.sql({ database: pool.database, prefix, ...COMMAND_TIMEOUT }, schema);
    const remedy = `name the prefix of your ${engines.noun} with --prefix, or run your program once to create the tables`;
    if (schema === undefined) await requireTable(pool.database, table, remedy);
    return await use(client);
  } finally {
    await pool.close();
  }
}

async function connect<Client>(choice: StoreChoice, { members, redis, other }: EngineOpeners<Client>): Promise<Client> {
  if (choice.url === null)
    return members(
      { ...(await resolveConnection(choice)), ...COMMAND_TIMEOUT, callTimeoutMs: CALL_TIMEOUT_MS },
      choice,
    );
  if (!/^rediss?(\+sentinel|\+cluster)?:/.test(choice.url)) return other(choice.url, COMMAND_TIMEOUT);
  const url = await readStoreUrl(choice.url, ['prefix'], { name: '--store', error: usageError });
  return redis({
    url: driverUrl(url),
    ...definedOnly({ tls: url.tls, prefix: url.parameters['prefix'] }),
    ...COMMAND_TIMEOUT,
  });
}
