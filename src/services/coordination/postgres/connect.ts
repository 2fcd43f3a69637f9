import { InvalidOptionError, QuorateError } from '../../../base/core/errors.js';
import { loadOptional } from '../../../base/core/optional-package.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { checkUrl } from '../checks.js';
import { checkServerOptions, SERVER_KEYS, startStore, type ServerStoreOptions } from '../server.js';
import type { CoordinationStore } from '../store.js';
import { PostgresConnections } from './connections.js';
import { PostgresEngine, type PostgresQuery } from './engine.js';
import { creation, FORMAT } from './schema.js';

/** Options of {@link connectPostgres}: either `url` or `query`. */
export interface PostgresOptions extends ServerStoreOptions {
  /** Where the database is, such as `postgres://user:password@host:5432/database`. */
  readonly url?: string;
  /** Asks a pool of your own. Changes are then noticed only by asking: see `pollMs`. */
  readonly query?: PostgresQuery;
  /**
   * The schema of the tables, which are created when they are missing: letters, digits and `_`. Stores in different schemas have nothing in
   * common.
   *
   * @defaultValue `'quorate'`
   */
  readonly schema?: string;
  /**
   * The pause between two looks for changes while something is watched, in milliseconds: watches and locks are told of changes by the server at
   * once, and when that fails after this time.
   *
   * @defaultValue 1000
   */
  readonly pollMs?: number;
  /** How many connections a url may take, one of them to be told of changes; at least 2. @defaultValue 4 */
  readonly maxConnections?: number;
}

/**
 * Opens a store in a database of PostgreSQL 13 or newer.
 *
 * Writes of all clients wait for each other, each until it is on the server's disk. Sessions end by the server's clock. Where a standby may take
 * over, replicate synchronously: revisions that it does not have yet would be given twice.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server`, `unknown-format` or `missing-package`
 */
export async function connectPostgres(options: PostgresOptions): Promise<CoordinationStore> {
  const { url, query, schema = 'quorate', maxConnections = 4 } = checkOptions('options', options);
  checkOptionKeys('connectPostgres', options, `url query schema pollMs maxConnections ${SERVER_KEYS}`);
  const settings = checkServerOptions(options);
  const pollMs = checkNumber('pollMs', options.pollMs ?? 1000, { min: 1 });
  const common = { ...settings, schema: checkSchema(schema), pollMs };
  checkNumber('maxConnections', maxConnections, { min: 2 });
  let engine: PostgresEngine;
  if (typeof query === 'function' && url === undefined) {
    engine = new PostgresEngine({ ...common, query, listen: () => {}, close: async () => {} });
  } else {
    const { postgres } = await loadOptional('postgres', 'connectPostgres with url in place of query', async () => ({
      postgres: (await import('postgres')).default,
    }));
    const connections = new PostgresConnections(postgres, {
      ...settings,
      url: checkUrl(url, ['postgres', 'postgresql']),
      maxConnections,
      channel: schema,
      hint: (message) => engine.hint(message),
    });
    engine = new PostgresEngine({
      ...common,
      query: (text, values, signal) => connections.query(text, values, signal),
      listen: () => connections.listen(),
      close: () => connections.close(),
    });
  }
  return startStore(engine, options, () => prepare(engine, schema));
}

/** Creates what is missing in the database. @throws QuorateError */
async function prepare(engine: PostgresEngine, schema: string): Promise<void> {
  const [found] = await engine.run(`SELECT to_regclass('"${schema}".store') IS NOT NULL AS is_there`, []);
  if (found!['is_there'] !== true) await engine.run(creation(schema), []);
  const [store] = await engine.run(`SELECT format FROM "${schema}".store`, []);
  if (store!['format'] === FORMAT) return;
  const message = `the tables in the schema ${schema} have format ${String(store!['format'])}, and this version knows ${FORMAT}`;
  throw new QuorateError('unknown-format', `${message}; install a newer version, or use another schema`);
}

function checkSchema(schema: string): string {
  if (/^[a-z_][a-z0-9_]{0,62}$/i.test(schema)) return schema;
  throw new InvalidOptionError('schema', schema, 'at most 63 letters, digits and _, not beginning with a digit');
}
