import { USE_ENDPOINTS } from '../balancer/endpoints/follow-endpoints.js';
import { checkList, checkNumber, InvalidOptionError } from '../core/index.js';
import type { Endpoint } from '../health/index.js';

/**
 * A server: its URL, such as `http://10.0.0.1:8080`, or where it listens, `10.0.0.1:8080`, which means `http://`; alone or with a
 * weight. Endpoints, as `dnsEndpoints` gives them, are servers, too.
 */
export type HttpServer =
  | string
  | {
      /** `http://` or `https://`, a host and perhaps a port; no path. */
      readonly url: string;
      /** Its share relative to others: any number from 0, which gives it none. @defaultValue 1 */
      readonly weight?: number;
    }
  | Endpoint;

/**
 * The servers of a list, as URLs without a path, each with its weight.
 *
 * @param skip - when it is given, invalid entries are left out, and it gets their errors
 * @throws InvalidOptionError naming the entry
 */
export function parseServers(
  list: Iterable<HttpServer>,
  skip?: (error: unknown) => void,
): [url: string, weight: number][] {
  return Array.from(checkList('servers', list, 'URLs')).flatMap((server, i) => {
    try {
      return [parseServer(`servers[${i}]`, server)];
    } catch (error) {
      if (skip === undefined) throw error;
      skip(error);
      return [];
    }
  });
}

function parseServer(option: string, server: HttpServer): [url: string, weight: number] {
  const { url, node, weight = 1 } = Object(server) as Partial<{ url: string; node: string; weight: number }>;
  const origin = parseOrigin(option, url ?? node ?? server);
  return [origin, checkNumber(`weight of ${origin}`, weight, { min: 0, max: Number.MAX_VALUE, integer: false })];
}

/**
 * The URL of a server as all names of it are written: `http://10.0.0.1:8080`.
 *
 * @throws InvalidOptionError
 */
export function parseOrigin(option: string, server: unknown): string {
  const text = typeof server === 'string' ? server : '';
  const absolute = /^[a-z][a-z\d+.-]*:\/\//i.test(text) ? text : `http://${text}`;
  const url = URL.canParse(absolute) ? new URL(absolute) : undefined;
  const isHttp = url?.protocol === 'http:' || url?.protocol === 'https:';
  if (url !== undefined && isHttp && url.href === `${url.origin}/`) return url.origin;
  const remedy = 'address' in Object(server) ? USE_ENDPOINTS : '';
  throw new InvalidOptionError(
    option,
    server,
    `the URL of a server without a path, such as http://10.0.0.1:8080${remedy}`,
  );
}

/** Begins anywhere, or the first requests of all clients that start together would go to the same server. */
export function rotate<T>(list: readonly T[], random: () => number): T[] {
  const start = Math.floor(random() * list.length);
  return [...list.slice(start), ...list.slice(0, start)];
}
