/**
 * Finds the security parameters of a database URL that the driver does not enforce.
 *
 * Compatibility: these cause only a warning, because enforcing them would break connections of existing programs.
 */
import { warn, type LogOptions } from '../../base/core/report.ts';
import { isOn, normalize, normalizedParametersOf, parametersOf, withoutParameters } from './url-tls.ts';

/** The TLS setting of a driver. `undefined` means that the driver interprets the URL itself. */
type AppliedTls =
  | { readonly rejectUnauthorized?: boolean; readonly verifyIdentity?: boolean }
  | string
  | false
  | undefined;

/** Parameters of libpq that only the package `postgres` enforces. */
const NEEDS_POSTGRES_PACKAGE = /^(channel_binding=require|require_auth=.+)$/;
/** Parameters of libpq that no driver enforces. */
const NEVER_ENFORCED = /^(gssencmode=require|(requirepeer|sslcrl|sslcrldir)=.+)$/;

/** Removes the verification flags of PyMySQL and JDBC, for which `mysql2` would print a warning of its own. */
export function withoutVerificationFlags(url: string): string {
  return withoutParameters(url, (name) => /^(sslverify(cert|identity)|verifyservercertificate)$/.test(normalize(name)));
}

/** Describes the checks that a URL asks for and does not get, if any. The text contains no value from the URL. */
export function securityWarningOf(url: string, ssl: AppliedTls, isPostgresPackage = false): string | undefined {
  const problems = [...parametersOf(url)].map(([name, value]) => {
    const ignored = `the driver does not enforce ${name} in the database URL; replace it with tls=true or ca-file=FILE`;
    if (NEVER_ENFORCED.test(`${name}=${value}`)) return ignored;
    return !isPostgresPackage && NEEDS_POSTGRES_PACKAGE.test(`${name}=${value}`) && `${ignored}, or install postgres@4`;
  });
  return [skippedVerification(url, ssl), ...problems].filter(Boolean).join('; also, ') || undefined;
}

/** Logs the result of {@link securityWarningOf}. */
export function warnOfSecurity(owner: LogOptions, warning: string | undefined): void {
  if (warning !== undefined) warn(owner, 'unsafe-setting', warning);
}

function skippedVerification(url: string, applied: AppliedTls): string | undefined {
  if (applied === undefined) return undefined;
  const { sslmode, ssl, tls, sslverifycert, sslverifyidentity, verifyservercertificate } = normalizedParametersOf(url);
  const { PGSSLMODE, PGSSL } = globalThis.process.env;
  const environmentModes = url.startsWith('postgres') ? [PGSSLMODE, PGSSL] : [];
  const mode = normalize([sslmode, ssl, tls, ...environmentModes].find(Boolean) ?? '');
  const asksForName = /^verify(full|identity)$/.test(mode) || isOn(sslverifyidentity);
  if (!asksForName && mode !== 'verifyca' && ![sslverifycert, verifyservercertificate].some(isOn)) return undefined;
  const describe = (fact: string): string =>
    `the database URL asks to verify the server, but ${fact}; add tls=true, or ca-file=FILE for a private CA`;
  if (applied === false) return describe('the connection is not encrypted');
  if (typeof applied === 'string' || !applied.rejectUnauthorized) return describe('its certificate is not checked');
  return asksForName && !applied.verifyIdentity ? describe('its host name is not checked') : undefined;
}
