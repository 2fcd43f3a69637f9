import { InvalidOptionError } from '../../base/core/errors.js';

/** Parameters that only Prisma knows. A driver would send them to the server, which refuses them. */
const OF_PRISMA =
  /^(schema|connection_limit|pool_timeout|socket_timeout|pgbouncer|statement_cache_size|max_(idle_)?connection_lifetime)=/;

/** An application's url as drivers take it, and its `?schema=`, unless that is the usual `public`. @throws InvalidOptionError */
export function readPostgresUrl(given: string): { readonly url: string; readonly schema: string | undefined } {
  const [, address, query = ''] = /^([^?]*)(?:\?(.*))?$/s.exec(given)!;
  const parameters = query.split('&');
  const kept = parameters.filter((parameter) => !OF_PRISMA.test(parameter)).join('&');
  const schema = parameters.find((parameter) => parameter.startsWith('schema='))?.slice('schema='.length) ?? 'public';
  if (!/^[\w-]+$/.test(schema)) throw new InvalidOptionError('schema in the url', schema, 'letters, digits, _ and -');
  return { url: kept === '' ? address! : `${address}?${kept}`, schema: schema === 'public' ? undefined : schema };
}
