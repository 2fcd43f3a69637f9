import { checkOptionKeys, checkOptions } from '../../../core/options.ts';
import { checkAuthorities, checkIdentity, checkSecureContext, type Pem } from '../../../transport/tcp/tls-options.ts';

/** The certificates of a gRPC server or client. TLS 1.2 and 1.3 are supported. */
export interface GrpcTlsOptions {
  /** This side's certificate, followed by any intermediate certificates. A client needs it only for mutual TLS. */
  readonly cert?: Pem | undefined;
  /** The unencrypted private key of `cert`. */
  readonly key?: Pem | undefined;
  /**
   * The trusted certificate authorities. If a server sets this, each client needs a certificate from one of them.
   *
   * @defaultValue for a client, the system's authorities
   */
  readonly ca?: Pem | readonly Pem[] | undefined;
}

/** {@link GrpcTlsOptions} in the form that Node.js takes. */
export interface TlsContext {
  readonly cert?: string;
  readonly key?: string;
  readonly ca?: string[];
  readonly minVersion: 'TLSv1.2';
}

/**
 * Validates the `tls` option, and converts it to Node.js options.
 *
 * @throws InvalidOptionError, whose message never includes a key
 */
export function checkGrpcTls(tls: GrpcTlsOptions, side: 'server' | 'client'): TlsContext {
  checkOptionKeys('tls', checkOptions('tls', tls, 'an object { cert, key, ca }'), 'cert key ca');
  const identity =
    side === 'server' || tls.cert !== undefined || tls.key !== undefined ? checkIdentity(tls) : undefined;
  return checkSecureContext({
    minVersion: 'TLSv1.2',
    ...(identity && { cert: identity.cert.text, key: identity.key.text }),
    ...(tls.ca !== undefined && { ca: checkAuthorities(tls.ca) }),
  });
}
