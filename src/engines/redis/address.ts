/** Parses the URLs of a single Redis server, a Sentinel setup and a Redis Cluster. */
import { InvalidOptionError } from '../../core/errors.ts';
import { checkUrl, urlError } from '../client/url.ts';

/** A parsed Redis URL. */
export interface RedisAddress {
  readonly kind: 'server' | 'sentinel' | 'cluster';
  /** The sentinels, or nodes of the cluster, each as `host:port`. None for a single server. */
  readonly hosts: readonly string[];
  /** The name under which the sentinels monitor the primary. */
  readonly name: string;
  /** The URL of a data server (not a sentinel), in the format that `ioredis` accepts. */
  urlOf(host: string): string;
  /** The URLs to try for a sentinel, in order. The next URL is used if the sentinel rejects the credentials. */
  sentinelUrlsOf(host: string): readonly string[];
}

/** The address of Redis and the credentials to log in with. */
export interface RedisAccess {
  /**
   * Where the servers are. `rediss` in place of `redis` turns on TLS.
   *
   * - One server: `redis://user:password@host:6379/0`
   * - Sentinel: `redis+sentinel://user:password@host:26379,host:26379/name/0`
   * - Cluster: `redis+cluster://user:password@host:6379,host:6379`
   */
  readonly url: string;
  /** The name of the user, if the url has none. @defaultValue the default user */
  readonly username?: string;
  /** The password of the user, if the url has none. @defaultValue none */
  readonly password?: string;
  /** The name of the user at the sentinels. @defaultValue their default user */
  readonly sentinelUsername?: string;
  /** The password at the sentinels. @defaultValue the primary's username and password, if a sentinel asks for one */
  readonly sentinelPassword?: string;
}

/** The keys of {@link RedisAccess}. */
export const ACCESS_KEYS = 'url username password sentinelUsername sentinelPassword';

/** Credentials passed as options instead of in the URL. */
export type RedisCredentials = Omit<RedisAccess, 'url'>;

const MULTI_HOST_URL = /^(rediss?)\+(sentinel|cluster):\/\/([^/?#]*@)?([^/?#@]+)(\/[^?#@]*)?(?:\?([^#]*))?$/;
/** How other clients turn on TLS. `ioredis` ignores `ssl`, and sentinels get no parameters. */
const TLS_FLAG = /(?<=[?&])((ssl|tls)=(true|1)|ssl_cert_reqs=(cert_)?required)(&|$)/i;
const HOST = /^([\w.-]+|\[[\da-f:.]+\])(:\d{1,5})?$/i;
const PATHS = { sentinel: /^\/([^/]+)(\/\d+)?\/?$/, cluster: /^(?:\/0?)?$/ };
const PORTS = { sentinel: 26_379, cluster: 6379 };
const URL_FORMATS = {
  sentinel: 'redis+sentinel://user:password@host:port,host:port/name/database',
  cluster: 'redis+cluster://user:password@host:port,host:port',
};

/**
 * Parses the URL of a single server, a Sentinel setup or a cluster.
 *
 * @throws InvalidOptionError, which shows no password
 */
export function parseRedisAddress(given: string, credentials: RedisCredentials): RedisAddress {
  const url = TLS_FLAG.test(given) ? given.replace(TLS_FLAG, '').replace(/^redis\b/, 'rediss') : given;
  const kind = /^rediss?\+(sentinel|cluster):/.exec(url)?.[1] as keyof typeof URL_FORMATS | undefined;
  if (kind !== undefined) return parseMultiHostUrl(url, kind, credentials);
  const [, scheme, login, rest] = /^(\w+:\/\/)([^/?#]*@)?(.*)$/s.exec(checkUrl(url, ['redis', 'rediss']))!;
  const fullUrl = `${scheme}${resolveLogin(login, credentials)}${rest}`;
  return { kind: 'server', hosts: [], name: '', urlOf: () => fullUrl, sentinelUrlsOf: () => [] };
}

function parseMultiHostUrl(url: string, kind: keyof typeof URL_FORMATS, credentials: RedisCredentials): RedisAddress {
  const [, scheme, , urlLogin, list = '', path = '', query] = MULTI_HOST_URL.exec(url) ?? [];
  const [pathMatch, name = '', database = ''] = PATHS[kind].exec(path) ?? [];
  const hosts = list.split(',');
  if (pathMatch === undefined || !hosts.every((host) => HOST.test(host))) {
    const redactedUrl = url.replace(/^.*@/s, '...@').replace(/\?.*/s, '');
    throw new InvalidOptionError(
      'url',
      redactedUrl,
      `like ${URL_FORMATS[kind]}, with the password encoded by encodeURIComponent`,
    );
  }
  const login = resolveLogin(urlLogin, credentials);
  const sentinelLogin = loginOf(credentials, 'sentinelUsername', 'sentinelPassword');
  // Without sentinel credentials, first try connecting with no login, then with the data server's login.
  const logins = sentinelLogin === '' ? [...new Set(['', login])] : [sentinelLogin];
  const parameters = query === undefined ? '' : `?${query}`;
  return {
    kind,
    hosts: [...new Set(hosts.map((host) => (/:\d+$/.test(host) ? host : `${host}:${PORTS[kind]}`)))],
    name: decodeName(name),
    urlOf: (host) => `${scheme}://${login}${host}${database}${parameters}`,
    sentinelUrlsOf: (host) => logins.map((each) => `${scheme}://${each}${host}`),
  };
}

function decodeName(name: string): string {
  try {
    return decodeURIComponent(name);
  } catch {
    throw urlError(name, 'redis+sentinel');
  }
}

function resolveLogin(urlLogin: string | undefined, credentials: RedisCredentials): string {
  const optionsLogin = loginOf(credentials, 'username', 'password');
  if (urlLogin === undefined || optionsLogin === '') return urlLogin ?? optionsLogin;
  throw new InvalidOptionError('url', 'a url with a user', 'a url without a user when username or password is given');
}

/** Formats credentials as the `user:password@` part of a URL. Returns `''` if there are none. */
function loginOf(credentials: RedisCredentials, ...names: readonly (keyof RedisCredentials)[]): string {
  if (names.every((name) => credentials[name] === undefined)) return '';
  const parts = names.map((name) => {
    const { [name]: text = '' } = credentials;
    if (typeof text !== 'string') throw new InvalidOptionError(name, typeof text, 'a string');
    return encodeURIComponent(text);
  });
  return `${parts.join(':')}@`;
}

/**
 * Formats an address from a server's reply as `host:port`.
 * @param responder - the server that replied, whose host is used if `host` is empty
 */
export function hostOf(host: string, port: string | number, responder = ''): string {
  if (host === '') return responder.replace(/\d+$/, `${port}`);
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Adds a hash tag to a key prefix that has none, so that all keys of a store share a cluster slot.
 *
 * @throws InvalidOptionError
 */
export function withHashTag(keyPrefix: string, option = 'keyPrefix'): string {
  if (/^[^{]*\{[^}]+\}/.test(keyPrefix)) return keyPrefix;
  if (!/[{}]/.test(keyPrefix)) return `${keyPrefix}{${keyPrefix || 'quorate'}}`; // ACL rules for the prefix still match
  throw new InvalidOptionError(option, keyPrefix, 'a prefix without braces, or with a hash tag such as {shop}:');
}
