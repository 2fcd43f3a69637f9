/** The options that `balancedFetch` and `reverseProxy` share, and the parsing of their server lists. */
import type { Balancer } from '../../balancer/balancer.ts';
import type { HttpRequest } from '../../balancer/keys/http-request.ts';
import type { OutlierEjectionOptions } from '../../balancer/layers/outlier-ejection.ts';
import type { RetryBudget } from '../../core/calls/retry-budget.ts';
import type { Clock } from '../../core/clock.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { isRecord } from '../../core/members.ts';
import { checkList, checkNumber } from '../../core/options.ts';
import type { LogOptions } from '../../core/report.ts';
import type { Endpoint } from '../../host/members/endpoint.ts';
import { USE_ENDPOINTS_HINT } from '../../host/members/follow-source.ts';
import type { HealthChecksOptions, IsHealthyOptions } from '../health/health-checks.ts';

/**
 * A server, with an optional weight: a URL such as `http://10.0.0.1:8080`, or an address such as `10.0.0.1:8080`, which
 * implies `http://`, or `https://` in a proxy with `tls`. Endpoints from `dnsEndpoints` are accepted too.
 */
export type HttpServer =
  | string
  | {
      /** `http://` or `https://`, a host and an optional port; no path. */
      readonly url: string;
      /**
       * The server's share of the requests, relative to others, 0 or more. With 0 it gets none. @defaultValue
       * 1
       */
      readonly weight?: number;
    }
  | Endpoint;

/** A checked entry of a server list. */
export interface ListedServer extends Required<Omit<Endpoint, 'zone'>> {
  /** The name under which the program listed the server. */
  readonly name: string;
}

/** Servers that do not change: a list, or a record of addresses by name. */
export type FixedServers<Server = HttpServer> = Iterable<Server> | Readonly<Record<string, string>>;

/** Checks the name of a server, and returns its canonical form. @throws InvalidOptionError */
export type ParseName = (option: string, server: unknown) => string;

/**
 * Parses a server list into canonical names, weights and priorities.
 *
 * @param onInvalid - if set, invalid entries are skipped and their errors are passed to it
 * @throws InvalidOptionError naming the entry
 */
export function parseServers(
  list: Iterable<HttpServer>,
  parseName: ParseName,
  onInvalid?: (error: unknown) => void,
): ListedServer[] {
  return Array.from(checkList('servers', list, 'addresses')).flatMap((server, i) => {
    try {
      return [parseServer(`servers[${i}]`, server, parseName)];
    } catch (error) {
      if (onInvalid === undefined) throw error;
      onInvalid(error);
      return [];
    }
  });
}

/** Like {@link parseServers}, but also takes a record of addresses. A single server, such as `{ url }`, is not one. */
export function parseFixedServers(servers: FixedServers, parseName: ParseName): ListedServer[] {
  if (!isRecord(servers) || 'url' in servers || 'node' in servers)
    return parseServers(servers as Iterable<HttpServer>, parseName);
  return Object.entries(servers).map(([name, url]) => ({ ...parseServer(`servers.${name}`, url, parseName), name }));
}

function parseServer(option: string, server: HttpServer, parseName: ParseName): ListedServer {
  const { url, node, weight = 1, priority } = Object(server) as Partial<Endpoint & { url: string }>;
  const name = url ?? node ?? (server as string);
  const origin = parseName(option, name);
  checkNumber(`weight of ${origin}`, weight, { min: 0, max: Number.MAX_VALUE, integer: false });
  return { node: origin, name, weight, priority: priority ?? 0 };
}

/**
 * Returns a server's canonical URL, such as `http://10.0.0.1:8080`.
 *
 * @param scheme - of an address that has none
 * @throws InvalidOptionError
 */
export function parseOrigin(option: string, server: unknown, scheme = 'http'): string {
  const text = typeof server === 'string' ? server : '';
  const absolute = /^[a-z][a-z\d+.-]*:\/\//i.test(text) ? text : `${scheme}://${text}`;
  const url = URL.canParse(absolute) ? new URL(absolute) : undefined;
  const isHttp = url?.protocol === 'http:' || url?.protocol === 'https:';
  if (url !== undefined && isHttp && url.href === `${url.origin}/`) return url.origin;
  const remedy = 'address' in Object(server) ? USE_ENDPOINTS_HINT : '';
  const allowed = `the URL of a server without a path, such as http://10.0.0.1:8080${remedy}`;
  throw new InvalidOptionError(option, server, allowed);
}

/** Rotates a list by a random offset, so that clients that start together do not all pick the same server first. */
export function rotate<T>(list: readonly T[], random: () => number): T[] {
  const start = Math.floor(random() * list.length);
  return [...list.slice(start), ...list.slice(0, start)];
}

/** How to check the health of servers. Also takes all options of `HealthChecks`. */
export interface HttpChecks extends Partial<HealthChecksOptions> {
  /** The path to request. A status from 200 to 299 means that the server is healthy. */
  readonly path: string;
}

/** The options that `balancedFetch` and `reverseProxy` share: the servers, and how to choose among them. */
export interface ServersOptions extends LogOptions {
  /**
   * The servers: a list, a record of addresses by name, or a source that yields the whole list on each change, such as
   * `dnsEndpoints`. With a source, requests wait for the first list, and an invalid list is ignored. If the list comes
   * from a registry, only its invalid entries are skipped.
   */
  readonly servers: FixedServers | AsyncIterable<Iterable<HttpServer>>;
  /**
   * Whether an empty list from a source removes all servers. Set it if a custom source is authoritative: the address of
   * a server that is gone may be given to another service.
   *
   * @defaultValue true for `kubernetesEndpoints`. Otherwise the last servers stay, since an empty list more often means
   * that discovery failed
   */
  readonly allowEmpty?: boolean;
  /**
   * Checks each server regularly, and sends requests only to healthy ones. Pass a path such as `'/health'`, or an
   * object with a `path` or `isHealthy`, and other options of `HealthChecks`.
   *
   * @defaultValue none: only failed requests reveal a bad server
   */
  readonly checks?: string | HttpChecks | (IsHealthyOptions & { readonly path?: never });
  /**
   * When to eject a server temporarily because it fails more than the others; `false` disables this.
   *
   * @defaultValue `{}`: a server is ejected after 5 failures in a row, for 30 s the first time, or for 1 s if it is down. So is
   * one whose success rate is far below the others'. Ejections stop once half of the servers are ejected, since a wider
   * failure usually has another cause. If servers differ in `priority`, or the `balancer` has `Backups` or
   * `PriorityLevels`, all but one may be ejected, so that a standby can take over
   */
  readonly ejection?: OutlierEjectionOptions | false;
  /**
   * The balancer that picks a server for each request. Pass a balancer that has no servers yet. With a
   * `ConnectionLimits` in it, requests wait in its queue while all servers are full.
   *
   * @defaultValue servers get shares of the requests by weight, and of equal servers the least busy is picked. A
   * server that is far slower than another, or far busier than a similar one, is skipped. WebSockets do not count, and
   * responses of unknown length only for a minute, or until the available servers change. The default follows the `priority` of
   * endpoints. With another balancer, a list with several priorities needs `PriorityLevels` or `Backups`
   */
  readonly balancer?: Balancer<HttpRequest> | Balancer;
  /**
   * The maximum number of attempts per request, including the first.
   *
   * @defaultValue 3. While an untried server remains, the default does not count attempts that reached no server
   */
  readonly maxAttempts?: number;
  /**
   * How many retries all requests together may make.
   *
   * @defaultValue `new RetryBudget()`, which allows 1 retry for every 5 requests, plus 10 retries per second. While
   * an untried server remains, the default does not count attempts that reached no server
   */
  readonly budget?: RetryBudget;
  /**
   * How long a request waits for the response to start, in milliseconds, across all attempts.
   *
   * @defaultValue 30000, or the timeout of an attempt, a connection, the queue or an `httpClient` call if that is more
   */
  readonly timeoutMs?: number;
  /**
   * How long to wait for a response before trying another server, in milliseconds. A request that cannot be retried,
   * such as a POST, waits until `timeoutMs`.
   *
   * @defaultValue `timeoutMs`, so that slow requests are not run twice
   */
  readonly attemptTimeoutMs?: number;
  /**
   * Drains a server when health checks mark it down or it leaves the list: its open requests and connections get this
   * many milliseconds to finish, and are then aborted. They stay open if the server returns in time. An ejection or a
   * change of priority does not start a drain.
   *
   * @defaultValue `Infinity`: they stay open
   */
  readonly autoDrainMs?: number;
  /**
   * Called when health checks mark a server down. If `servers` is an async iterable, it is also called when that
   * iterable fails or yields an unusable list, and for each invalid entry that is skipped.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: (error: unknown) => void;
  /** Aborting this signal has the same effect as `close()`. @defaultValue none */
  readonly signal?: AbortSignal | undefined;
  /** Returns uniform random numbers in [0, 1). @defaultValue the platform's generator */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** The keys of {@link ServersOptions}. */
export const SERVERS_KEYS = `servers allowEmpty checks ejection balancer maxAttempts budget timeoutMs attemptTimeoutMs
  autoDrainMs onError log signal random clock`;
