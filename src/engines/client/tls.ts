import { isBytes } from '../../core/bytes.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { normalizePem } from '../../core/pem.ts';

/**
 * TLS options for the connection to an engine's server. Certificates and keys are the contents of PEM files, as strings
 * or bytes. The server's certificate is always checked.
 */
export interface EngineTlsOptions {
  /**
   * The certificate authorities to trust. An intermediate one needs its root only on MySQL.
   *
   * @defaultValue the authorities that the platform trusts
   */
  readonly ca?: string | Uint8Array;
  /** The certificate of this client, for servers that ask for one. @defaultValue none */
  readonly cert?: string | Uint8Array;
  /** The private key of `cert`, not encrypted. @defaultValue none */
  readonly key?: string | Uint8Array;
  /**
   * The host name that the server's certificate must have. It cannot be an IP address.
   *
   * @defaultValue the host in the server's address
   */
  readonly servername?: string;
}

/** Validated {@link EngineTlsOptions}, in the form that Node.js `tls.connect` accepts. */
export type EngineTls = { readonly [Name in keyof EngineTlsOptions]: string } & {
  readonly allowPartialTrustChain?: true;
};

/**
 * Validates the `tls` option. Returns `null` if TLS is off.
 *
 * @throws InvalidOptionError, which never includes a private key
 */
export function checkEngineTls(tls: boolean | EngineTlsOptions = false): EngineTls | null {
  if (typeof tls === 'boolean') return tls ? {} : null;
  const { ca, cert, key, servername } = tls;
  checkOptionKeys('tls', tls, 'ca cert key servername');
  checkServerName(servername);
  const hasIdentity = cert !== undefined || key !== undefined;
  return {
    ...(ca !== undefined && { ca: checkPem('tls.ca', ca, 'CERTIFICATE'), allowPartialTrustChain: true }),
    ...(hasIdentity && { cert: checkPem('tls.cert', cert, 'CERTIFICATE') }),
    ...(hasIdentity && { key: checkPem('tls.key', key, 'PRIVATE KEY') }),
    ...(servername !== undefined && { servername }),
  };
}

/** Validates `tls.servername`. Node.js would throw for an IP address only when it connects. @throws InvalidOptionError */
export function checkServerName(servername: unknown): void {
  if (servername === undefined || (typeof servername === 'string' && !/^\d+(\.\d+){3}$|:/.test(servername))) return;
  const allowed = "a host name in the server's certificate, not an IP address; leave it out to verify the address";
  throw new InvalidOptionError('tls.servername', servername, allowed);
}

function checkPem(option: string, pem: unknown, label: string): string {
  const allowed = `the contents of a PEM file, not its path: -----BEGIN ${label}-----`;
  if (typeof pem !== 'string' && !isBytes(pem))
    throw new InvalidOptionError(option, pem === undefined ? pem : typeof pem, allowed);
  const text = normalizePem(pem);
  if (!text.includes(`${label}-----`)) throw new InvalidOptionError(option, 'text in another format', allowed);
  return text;
}
