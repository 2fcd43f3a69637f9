import { QuorateError } from '../../base/core/errors.js';
import { reasonOf } from '../../base/core/reason.js';
import type { EngineTls } from '../client/tls.js';

/** TLS options as all three drivers take them. */
interface Ssl extends EngineTls {
  readonly rejectUnauthorized: boolean;
  /** For `mysql2`, which ignores `checkServerIdentity`. */
  readonly verifyIdentity: boolean;
  readonly checkServerIdentity?: () => undefined;
}

/** A URL without its TLS parameters, and what they ask for. */
export interface SecuredUrl {
  readonly url: string;
  /** `prefer` uses TLS if the server has it. `undefined` leaves the choice to the driver and its environment. */
  readonly ssl: Ssl | 'prefer' | false | undefined;
}

type Parameters = Readonly<Record<string, string | undefined>>;

/** The parameters of libpq, MySQL, Prisma, JDBC and quorate, as {@link plain} writes them. */
const OF_TLS = /^(ssl(mode|accept|rootcert|ca|cert|key)?|(use|require)ssl|uselibpqcompat|tls|(ca|cert|key)file)$/;

const OFF = /^(disabled?|false|0)$/;
const OPTIONAL = /^(allow|prefer|preferred)$/;
const ENCRYPTED = /^(required?|allow|prefer|preferred)$/;

/** Makes `ssl-mode`, `ssl_mode` and `sslMode` the same word. */
const plain = (word: string): string => word.toLowerCase().replace(/[-_]/g, '');

const isOn = (value: string | undefined): boolean => Boolean(value) && !OFF.test(plain(value!));

/** The parameters of a URL. `URL` cannot parse one with several hosts. */
export const parametersOf = (url: string): URLSearchParams => new URLSearchParams(/\?.*/s.exec(url)?.[0]);

/** Removes parameters from a URL, and leaves the others as they were written. */
export function withoutParameters(url: string, isRemoved: (name: string) => boolean): string {
  return url.replace(/\?(.*)/s, (_, query: string) => {
    const kept = query.split('&').filter((pair) => pair !== '' && !isRemoved(pair.split('=')[0]!));
    return kept.length === 0 ? '' : `?${kept.join('&')}`;
  });
}

/**
 * Reads the TLS parameters of a SQL URL as the databases' own clients do. Each driver would read them differently.
 *
 * @param tls - overrides the URL's mode: the certificate and its name are verified
 * @throws QuorateError with code `invalid-option` if a file cannot be read
 */
export function readUrlTls(given: string, tls: EngineTls | null): SecuredUrl {
  const all: Parameters = Object.fromEntries([...parametersOf(given)].map(([name, value]) => [plain(name), value]));
  const url = withoutParameters(given, (name) => OF_TLS.test(plain(name)));
  const mode = tls === null ? modeOf(all, given.startsWith('postgres')) : 'verifyfull';
  if (mode === undefined) return { url, ssl: undefined };
  if (OFF.test(mode)) return { url, ssl: false };
  const files = { ...filesOf(all), ...tls };
  if (OPTIONAL.test(mode) && Object.keys(files).length === 0) return { url, ssl: 'prefer' };
  const hasCa = files.ca !== undefined;
  const rejectUnauthorized = ENCRYPTED.test(mode) ? hasCa : !/^(no|skip)verify$/.test(mode);
  // Anyone can get a certificate from a public authority, so only a private one makes the name unnecessary.
  const verifyIdentity = rejectUnauthorized && !(hasCa && (mode === 'verifyca' || ENCRYPTED.test(mode)));
  const anyName = { checkServerIdentity: () => undefined };
  return { url, ssl: { ...files, rejectUnauthorized, verifyIdentity, ...(!verifyIdentity && anyName) } };
}

/** An unknown mode is returned as it is, and gets the strictest checks. */
function modeOf(all: Parameters, isPostgres: boolean): string | undefined {
  const { sslmode, ssl, tls, sslaccept, sslrootcert } = all;
  const hasAny = (...names: string[]): boolean => names.some((name) => isOn(all[name]));
  if (tls === 'true' || sslrootcert === 'system' || hasAny('cafile', 'certfile', 'keyfile')) return 'verifyfull';
  const mode = [sslmode, ssl, tls].find(Boolean);
  if (sslaccept === 'strict' && (mode === undefined || isOn(mode))) return 'verifyfull';
  if (mode !== undefined) return plain(mode);
  if (sslaccept !== undefined) return isPostgres ? 'prefer' : 'noverify';
  if (all['sslnegotiation'] === 'direct') return 'verifyfull';
  const isImplied =
    all['channelbinding'] === 'require' || hasAny('usessl', 'requiressl', 'sslrootcert', 'sslca', 'sslcert');
  if (!isImplied) return undefined;
  const inherited = plain(globalThis.process.env['PGSSLMODE'] ?? '');
  return isPostgres && inherited.startsWith('verify') ? inherited : 'require';
}

function filesOf({ cafile, certfile, keyfile, sslrootcert, sslca, sslcert, sslkey, sslaccept }: Parameters): EngineTls {
  const isOfPrisma = sslaccept !== undefined && sslkey === undefined; // its sslcert is the certificate authority
  const paths = {
    ca: cafile ?? sslrootcert ?? sslca ?? (isOfPrisma ? sslcert : undefined),
    cert: certfile ?? (isOfPrisma ? undefined : sslcert),
    key: keyfile ?? sslkey,
  };
  const named = Object.entries(paths).filter(([, path]) => path && path !== 'system');
  return Object.fromEntries(named.map(([name, path]) => [name, readPem(path!)]));
}

function readPem(path: string): string {
  try {
    // Not an import, since the engines also run on a user's pool where there is no file system.
    return globalThis.process.getBuiltinModule('node:fs').readFileSync(path, 'utf8');
  } catch (cause) {
    throw new QuorateError('invalid-option', `a TLS file in the URL cannot be read: ${reasonOf(cause)}`, { cause });
  }
}
