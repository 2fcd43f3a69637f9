/**
 * Turns the TLS parameters of a database URL, such as `sslmode`, into options for the drivers `pg`, `postgres` and
 * `mysql2`.
 */
import { QuorateError } from '../../core/errors.ts';
import { reasonOf } from '../../core/reason.ts';
import type { EngineTls } from '../client/tls.ts';

/** TLS options in the form that all three drivers accept. */
interface Ssl extends EngineTls {
  readonly rejectUnauthorized: boolean;
  /** For `mysql2`, which ignores `checkServerIdentity`. */
  readonly verifyIdentity: boolean;
  readonly checkServerIdentity?: () => undefined;
}

/** A URL without its TLS parameters, and the TLS settings that those parameters specified. */
export interface SecuredUrl {
  readonly url: string;
  /**
   * `'prefer'` and `'allow'` use TLS if the server supports it. `undefined` leaves the choice to the driver and its
   * environment.
   */
  readonly ssl: Ssl | 'prefer' | 'allow' | false | undefined;
}

type Parameters = Readonly<Record<string, string | undefined>>;

/** The TLS parameters of libpq, MySQL, Prisma, JDBC and quorate, after {@link normalize}. */
const TLS_PARAMETERS =
  /^(ssl(mode|accept|rootcert|ca|cert|key)?|(use|require)ssl|uselibpqcompat|tls|(ca|cert|key)file)$/;
/** The verification flags of PyMySQL and JDBC, after {@link normalize}. */
const VERIFICATION_FLAGS = /^(sslverify(cert|identity)|sslcheckhostname|verifyservercertificate)$/;

/** Parameters of libpq that no driver enforces. */
const NEVER_ENFORCED = /^(gssencmode=require|(requirepeer|sslcrl|sslcrldir)=.+)$/;

const OFF = /^(disabled?|false|0)$/;
const OPTIONAL = /^(allow|prefer|preferred)$/;
const ENCRYPTED = /^(required?|allow|prefer|preferred)$/;
const UNVERIFIED = /^(no|skip)verify$/;

/** Makes `ssl-mode`, `ssl_mode` and `sslMode` the same word. */
const normalize = (word: string): string => word.toLowerCase().replace(/[-_]/g, '');

/** Whether a parameter is present and not switched off. */
const isOn = (value: string | undefined): boolean => Boolean(value) && !OFF.test(normalize(value!));

/** The parameters of a URL. `URL` cannot parse one with several hosts. */
export const parametersOf = (url: string): URLSearchParams => new URLSearchParams(/\?.*/s.exec(url)?.[0]);

/** The parameters of a URL, by their normalized names. */
const normalizedParametersOf = (url: string): Parameters =>
  Object.fromEntries([...parametersOf(url)].map(([name, value]) => [normalize(name), value]));

/** Removes parameters from a URL, and leaves the others as they were written. */
export function withoutParameters(url: string, isRemoved: (name: string) => boolean): string {
  return url.replace(/\?(.*)/s, (_, query: string) => {
    const pairs = query.split('&').filter((pair) => pair !== '' && !isRemoved(pair.split('=')[0]!));
    return pairs.length === 0 ? '' : `?${pairs.join('&')}`;
  });
}

/**
 * Reads the TLS parameters of a SQL URL in the spellings of all common clients. The result is never weaker than what
 * the URL asks for.
 *
 * @param tls - overrides the URL's mode: the certificate and its name are verified
 * @throws QuorateError with code `invalid-option` if a file cannot be read, or no driver enforces a parameter
 */
export function readUrlTls(rawUrl: string, tls: EngineTls | null): SecuredUrl {
  for (const [name, value] of parametersOf(rawUrl))
    if (NEVER_ENFORCED.test(`${name}=${value}`)) throw unenforcedError(name);
  const parameters = normalizedParametersOf(rawUrl);
  const url = withoutVerificationFlags(withoutParameters(rawUrl, (name) => TLS_PARAMETERS.test(normalize(name))));
  const isPostgres = rawUrl.startsWith('postgres');
  let mode = tls !== null || forcesVerification(rawUrl) ? 'verifyfull' : modeOf(parameters, isPostgres);
  // libpq's `require` accepts any certificate. `pg` verifies it, and installing another driver must not turn that off.
  const mayTrustAnyone = parameters['uselibpqcompat'] === 'true' || parameters['sslaccept'] === 'accept_invalid_certs';
  const mustVerify = hasVerificationFlag(rawUrl) || (isPostgres && mode === 'require' && !mayTrustAnyone);
  if (mustVerify && [OFF, ENCRYPTED, UNVERIFIED].some((weak) => weak.test(mode ?? 'disable'))) mode = 'verifyca';
  if (mode === undefined) return { url, ssl: undefined };
  if (OFF.test(mode) || (!isPostgres && OPTIONAL.test(mode))) return { url, ssl: false };
  const files = { ...readTlsFiles(parameters), ...tls };
  if (OPTIONAL.test(mode) && Object.keys(files).length === 0) return { url, ssl: mode === 'allow' ? mode : 'prefer' };
  const hasCa = files.ca !== undefined;
  const rejectUnauthorized = ENCRYPTED.test(mode) ? hasCa : !UNVERIFIED.test(mode);
  // Anyone can get a certificate from a public CA, so the host name check is skipped only with a CA file.
  const verifyIdentity = rejectUnauthorized && !(hasCa && (mode === 'verifyca' || ENCRYPTED.test(mode)));
  const skipNameCheck = { checkServerIdentity: () => undefined };
  return { url, ssl: { ...files, rejectUnauthorized, verifyIdentity, ...(!verifyIdentity && skipNameCheck) } };
}

/** Whether a URL has a parameter that overrides its mode, so that the certificate and its name are verified. */
export function forcesVerification(url: string): boolean {
  const { sslmode, ssl, tls, sslaccept, sslrootcert, ...others } = normalizedParametersOf(url);
  const isStrict = sslaccept === 'strict' && isOn([sslmode, ssl, tls, 'true'].find(Boolean));
  const hasParameter = ['cafile', 'certfile', 'keyfile', 'sslverifyidentity', 'sslcheckhostname'].some((name) =>
    isOn(others[name]),
  );
  return isStrict || tls === 'true' || sslrootcert === 'system' || hasParameter;
}

/** Whether a URL asks to verify the server, in the spelling of PyMySQL or JDBC. */
export const hasVerificationFlag = (url: string): boolean =>
  [...parametersOf(url)].some(([name, value]) => VERIFICATION_FLAGS.test(normalize(name)) && isOn(value));

/** Removes the verification flags, for which `mysql2` would print a warning. */
export const withoutVerificationFlags = (url: string): string =>
  withoutParameters(url, (name) => VERIFICATION_FLAGS.test(normalize(name)));

/** The error for a security parameter that the driver would ignore. It contains no value from the URL. */
export function unenforcedError(name: string, remedy = 'replace it with tls=true or ca-file=FILE'): QuorateError {
  return new QuorateError('invalid-option', `the driver does not enforce ${name} in the database URL; ${remedy}`);
}

/**
 * Checks `mysql2`'s own format of `ssl` against the URL's other parameters, which the driver ignores.
 *
 * @throws QuorateError with code `invalid-option`
 */
export function checkMysqlSsl(url: string, applied: Partial<Ssl>): void {
  const { sslmode = '' } = normalizedParametersOf(url);
  const asksForName = forcesVerification(url) || /^verify(full|identity)$/.test(normalize(sslmode));
  if (!asksForName && !hasVerificationFlag(url) && normalize(sslmode) !== 'verifyca') return;
  if (applied.rejectUnauthorized && (applied.verifyIdentity || !asksForName)) return;
  throw unenforcedError('verification beside this value of ssl', 'replace ssl with tls=true or ca-file=FILE');
}

/** Returns the TLS mode that the URL or the environment selects. An unknown mode gets the strictest checks. */
function modeOf(parameters: Parameters, isPostgres: boolean): string | undefined {
  const hasAny = (...names: string[]): boolean => names.some((name) => isOn(parameters[name]));
  const mode = [parameters['sslmode'], parameters['ssl'], parameters['tls']].find(Boolean);
  if (mode !== undefined) return isPostgres ? postgresMode(mode) : normalize(mode);
  if (parameters['sslaccept'] !== undefined) return isPostgres ? 'prefer' : 'noverify';
  const isDirect = parameters['sslnegotiation'] === 'direct';
  const isRequired = isDirect || parameters['channelbinding'] === 'require' || hasAny('usessl', 'requiressl');
  const { PGSSLMODE, PGSSL } = globalThis.process.env;
  const environmentMode = isPostgres ? [PGSSLMODE, PGSSL].find(Boolean) : undefined;
  if (environmentMode !== undefined)
    return isRequired && /^(disable|false|allow|prefer)$/.test(environmentMode)
      ? 'require'
      : postgresMode(environmentMode);
  if (isDirect) return 'verifyfull';
  return isRequired || hasAny('sslrootcert', 'sslca', 'sslcert', 'sslkey') ? 'require' : undefined;
}

function postgresMode(mode: string): string {
  return /^(disable|false|allow|prefer|require|no-verify|verify-ca)$/.test(mode) ? normalize(mode) : 'verifyfull';
}

/** Suggests a fix for the PostgreSQL URL if connecting failed because of TLS. The fix works with both drivers. */
export function tlsRemedyFor(error: unknown): string | undefined {
  const reason = reasonOf(error);
  const replace = 'replace the TLS parameters of the URL with';
  if (/not support SSL/.test(reason)) return `turn on TLS on the server, or ${replace} sslmode=disable`;
  if (!/self.signed cert|unable to (verify|get) .*certificate|match certificate/.test(reason)) return undefined;
  const verified = "sslmode=verify-full&sslrootcert=FILE (your provider's CA file) and use the certificate's host name";
  return `${replace} ${verified}, or with sslmode=require&uselibpqcompat=true to encrypt without verifying`;
}

function readTlsFiles({
  cafile,
  certfile,
  keyfile,
  sslrootcert,
  sslca,
  sslcert,
  sslkey,
  sslaccept,
}: Parameters): EngineTls {
  // In Prisma, sslcert is the certificate authority.
  const isPrismaStyle = sslaccept !== undefined && sslkey === undefined;
  const paths = {
    ca: cafile ?? sslrootcert ?? sslca ?? (isPrismaStyle ? sslcert : undefined),
    cert: certfile ?? (isPrismaStyle ? undefined : sslcert),
    key: keyfile ?? sslkey,
  };
  const entries = Object.entries(paths).filter(([, path]) => path && path !== 'system');
  return Object.fromEntries(entries.map(([name, path]) => [name, readPem(path!)]));
}

function readPem(path: string): string {
  try {
    // Loaded at run time instead of imported, so that this module also works on platforms without a file system.
    return globalThis.process.getBuiltinModule('node:fs').readFileSync(path, 'utf8');
  } catch (cause) {
    throw new QuorateError('invalid-option', `a TLS file in the URL cannot be read: ${reasonOf(cause)}`, { cause });
  }
}
