import { checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { checkAuthorities, checkIdentity, usable, type Pem } from '../../../io/transport/tcp/tls-options.js';

/** The certificates of a server or client of gRPC. TLS 1.2 and 1.3 are spoken. */
export interface GrpcTlsOptions {
  /** Its own certificate, followed by those between it and the authority. A client needs it only for servers that ask for one. */
  readonly cert?: Pem | undefined;
  /** The private key of that certificate, not encrypted. */
  readonly key?: Pem | undefined;
  /**
   * The authorities whose certificates are accepted. A server that has them takes only clients with such a certificate.
   *
   * @defaultValue for a client those of the system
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

/** @throws InvalidOptionError, which never repeats a key */
export function checkGrpcTls(tls: GrpcTlsOptions, side: 'server' | 'client'): TlsContext {
  checkOptionKeys('tls', checkOptions('tls', tls, 'an object { cert, key, ca }'), 'cert key ca');
  const own = side === 'server' || tls.cert !== undefined || tls.key !== undefined ? checkIdentity(tls) : undefined;
  return usable({
    minVersion: 'TLSv1.2',
    ...(own && { cert: own.cert.text, key: own.key.text }),
    ...(tls.ca !== undefined && { ca: checkAuthorities(tls.ca) }),
  });
}
