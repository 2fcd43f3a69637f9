/**
 * Cleans up PostgreSQL URLs that were written for other clients, such as Prisma or libpq, so that our drivers accept
 * them.
 */
import { InvalidOptionError } from '../../core/errors.ts';

/** Parameters that only Prisma knows. A driver would send them to the server, which refuses them. */
const PRISMA_PARAMETERS =
  /^(schema|connection_limit|pool_timeout|socket_timeout|pgbouncer|statement_cache_size|max_(idle_)?connection_lifetime)=/;

/**
 * Removes Prisma's parameters from a URL, and returns its `?schema=` unless that is `public`.
 *
 * @throws InvalidOptionError
 */
export function readPostgresUrl(rawUrl: string): { readonly url: string; readonly schema: string | undefined } {
  const [, address, query = ''] = /^([^?]*)(?:\?(.*))?$/s.exec(rawUrl)!;
  const parameters = query.split('&');
  const driverQuery = parameters.filter((parameter) => !PRISMA_PARAMETERS.test(parameter)).join('&');
  const schema = parameters.find((parameter) => parameter.startsWith('schema='))?.slice('schema='.length) ?? 'public';
  if (!/^[\w-]+$/.test(schema)) throw new InvalidOptionError('schema in the url', schema, 'letters, digits, _ and -');
  return {
    url: driverQuery === '' ? address! : `${address}?${driverQuery}`,
    schema: schema === 'public' ? undefined : schema,
  };
}

/** The hosts of a URL with their ports, and the text around them. */
export function splitHosts(url: string): { before: string; hosts: string[]; after: string } {
  const [, before = '', list = '', after = url] = /^([a-z]+:\/\/(?:[^/?]*@)?)([^/?]*)(.*)$/s.exec(url) ?? [];
  return { before, hosts: list.split(','), after };
}

/** Client-side parameters of libpq and `pg` that the package `postgres` does not know. */
const LIBPQ_PARAMETERS =
  /^(keepalives_\w+|fallback_application_name|load_balance_hosts|ssl(sni|compression)|ssl_m(in|ax)_protocol_version)$/;

/** Pool and statement cache parameters of poolers, pgx and SQLAlchemy. No server setting has such a name. */
const POOL_PARAMETERS =
  /^(pool_\w+|(statement|description)_cache_(capacity|mode)|default_query_exec_mode|prepared_statement_cache_size)$/;

/**
 * The meaningful single-word parameters (no `_` or `.`). Any other single word is a hosting provider's tag, such as
 * `supa`.
 */
const KNOWN_PARAMETERS = [
  /^(options|database|replication|role|timezone|(date|interval)style|jit|geqo|seed|xml\w+)$/i, // server parameters
  /^(host|port|user|password|dbname|max|min|debug|infer|scheduler)$/, // driver parameters
  /ssl|tls|schema|^prefix$/i, // the server refuses these, which is safer than ignoring them
];

/** Whether `pg` ignores a parameter that the package `postgres` would send to the server, which would refuse it. */
export function isForeignParameter(name: string): boolean {
  return (
    LIBPQ_PARAMETERS.test(name) ||
    POOL_PARAMETERS.test(name) ||
    (/^[a-z]+$/i.test(name) && !KNOWN_PARAMETERS.some((pattern) => pattern.test(name)))
  );
}
