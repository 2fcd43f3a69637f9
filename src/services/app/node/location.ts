/** Parses the URL given to `openApp` into a location: the engine, and the settings needed to reach it. */
import { parseAddress } from '../../../core/address.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNodeId } from '../../../core/node-id.ts';
import type { EngineTlsOptions } from '../../../engines/client/tls.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { URL_ARGUMENT, driverUrl, readStoreUrl, shownScheme, type StoreUrl, type UrlSource } from './url.ts';

/** The members of an embedded cluster. */
export interface ClusterLocation {
  readonly engine: 'embedded';
  readonly members: Readonly<Record<string, string>>;
  readonly cluster: string | undefined;
  readonly secret: string | readonly string[] | undefined;
  readonly tls: EngineTlsOptions | undefined;
  readonly tlsFiles: StoreUrl['tlsFiles'];
}

/** A database, or Redis. */
export interface ServerLocation {
  readonly engine: 'sql' | 'redis';
  /** The URL in the form that the driver accepts. */
  readonly url: string;
  /** Replaces `quorate` in table names, and `quorate:` in Redis keys. */
  readonly prefix: string | undefined;
  readonly tls: EngineTlsOptions | undefined;
  /** The schema, if the URL's `prefix` names one. */
  readonly schema?: string;
}

/** A database that the user has opened. */
export interface DatabaseLocation {
  readonly engine: 'database';
  readonly database: Database;
  readonly schema: string | undefined;
  readonly prefix: string | undefined;
}

/** Where an app stores its data. */
export type AppLocation = { readonly engine: 'memory' } | ClusterLocation | ServerLocation;

const URL_FORMATS = 'memory:, quorate://a=HOST:PORT, sqlite:FILE, postgres://, mysql://, mariadb:// or redis://';

/**
 * Reads the URL of an app, and the files that it names. Errors never include secrets.
 *
 * @throws the error from `source.error`
 */
export async function readAppUrl(input: unknown, source = URL_ARGUMENT): Promise<AppLocation> {
  if (typeof input !== 'string' || input === '') {
    const found = input === '' ? 'an empty string' : typeof input;
    const remedy =
      found === 'object'
        ? 'pass a string, such as url.href, or wrap your pool with postgresDatabase, mysqlDatabase or sqliteDatabase'
        : 'if you pass QUORATE_URL, set that variable';
    throw source.error(`${source.name} must be like ${URL_FORMATS}, found ${found}; ${remedy}`);
  }
  const text = input.trim();
  if (/^memory:(\/\/)?$/.test(text)) return { engine: 'memory' };
  if (text.startsWith('sqlite:')) return parseSqliteUrl(text, source);
  if (text.startsWith('quorate://'))
    return parseClusterUrl(await readStoreUrl(text, ['cluster', 'secret'], source), source);
  const isRedis = /^rediss?(\+sentinel|\+cluster)?:/.test(text);
  if (!isRedis && !/^(postgres|postgresql|mysql|mariadb):/.test(text))
    throw source.error(`${source.name} must be like ${URL_FORMATS}, found ${shownScheme(text)}`);
  const url = await readStoreUrl(text, ['prefix'], source);
  const given = url.parameters['prefix'];
  if (isRedis) return { engine: 'redis', url: driverUrl(url), prefix: given, tls: url.tls };
  const [, schema, prefix = given] = /^([\w-]+)\.(.*)$/.exec(given ?? '') ?? [];
  checkPrefix(prefix, source);
  return { engine: 'sql', url: driverUrl(url), ...(schema !== undefined && { schema }), prefix, tls: url.tls };
}

/** The location of an app in the user's database. @param input - the option `prefix` @throws InvalidOptionError */
export function parseDatabaseLocation(database: Database, input: string | undefined): DatabaseLocation {
  const [, schema, prefix] = /^(?:([\w-]+)\.)?([a-z][a-z\d_]{0,23})$/.exec(input ?? '') ?? [];
  if (input !== undefined && (prefix === undefined || (schema !== undefined && database.dialect === 'sqlite'))) {
    const allowed =
      'up to 24 lowercase letters, digits and _, with a letter first; on a server, a schema and a dot may precede it';
    throw new InvalidOptionError('prefix', input, allowed);
  }
  return { engine: 'database', database, schema, prefix };
}

/** The names of the tables of an app, or their prefixes. */
export function appTableNames(
  prefix = 'quorate',
): Record<'store' | 'jobs' | 'streams' | 'transactions' | 'limits', string> {
  return {
    store: `${prefix}_store`,
    jobs: `${prefix}_jobs`,
    streams: `${prefix}_stream`,
    transactions: `${prefix}_transactions`,
    limits: `${prefix}_rate_limits`,
  };
}

function parseSqliteUrl(text: string, source: UrlSource): ServerLocation {
  const [, path, prefix] = /^sqlite:(?:\/\/)?([^?]*)(?:\?prefix=([^&]*))?$/.exec(text) ?? [];
  if (!path) throw source.error(`${source.name} must be like sqlite:./app.db, and takes only the parameter prefix`);
  checkPrefix(prefix, source);
  return { engine: 'sql', url: `sqlite:${path}`, prefix, tls: undefined };
}

function checkPrefix(prefix: string | undefined, { name, error }: UrlSource): void {
  if (prefix === undefined || /^[a-z][a-z\d_]{0,23}$/.test(prefix)) return;
  throw error(`prefix in ${name} must be up to 24 small letters, digits and _, with a letter first; found "${prefix}"`);
}

function parseClusterUrl(url: StoreUrl, { name, error }: UrlSource): ClusterLocation {
  if ((url.username ?? url.password) !== undefined)
    throw error(`${name} has a user or a password, but members share a secret; write ?secret-file=FILE`);
  if (url.hosts.some((host) => host.includes('&')))
    throw error(`${name} has & before its first parameter; write ? there`);
  if (url.path.length > 1) throw error(`${name} has a path; to name the cluster, write ?cluster=NAME`);
  const [unknown] = url.others;
  const known = 'cluster, secret, ca-file, cert-file and key-file';
  if (unknown !== undefined)
    throw error(`${name} takes ${known}, each once, and secret-file; found ${unknown.split('=')[0]}`);
  const members = new Map<string, string>();
  for (const [index, host] of url.hosts.entries()) {
    const [, id, address] = /^([^=]+)=([^=]+)$/.exec(host.trim()) ?? [];
    if (id === undefined || address === undefined)
      throw error(
        `member ${index + 1} in ${name} must be ID=HOST:PORT, as in quorate://a=10.0.0.1:4100,b=10.0.0.2:4100`,
      );
    parseAddress(`the address of ${checkNodeId(`an id in ${name}`, id)} in ${name}`, address);
    if (members.has(id) || [...members.values()].includes(address))
      throw error(`${name} repeats the id or the address of ${host}; give each member its own`);
    members.set(id, address);
  }
  const { parameters, secrets, tls, tlsFiles } = url;
  if (parameters['secret'] !== undefined && secrets.length > 0)
    throw error(`${name} has both secret and secret-file; to give several secrets, repeat secret-file`);
  const { cluster, secret = secrets.length > 1 ? secrets : secrets[0] } = parameters;
  return { engine: 'embedded', members: Object.fromEntries(members), cluster, secret, tls, tlsFiles };
}
