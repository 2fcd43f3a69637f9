import { QuorateError } from '../../../core/errors.ts';
import { SecureNode, type SecureConnector, type SecureTransport } from '../../tcp/secure-node.ts';
import type { TlsOptions } from '../../tcp/tls-options.ts';
import type { CheckedWebSocketOptions } from './options.ts';

/** A transport over WebSockets on Node, made by `openWebSocketTransport`. */
export interface WebSocketTransport extends SecureTransport {
  /**
   * The URL that peers connect to, with the actual port. `null` for a client, or if your own server was not listening
   * yet.
   */
  readonly address: string | null;
  /**
   * Uses new certificates for future connections. Open connections and `clientCertificates` do not change. If it
   * throws, the old certificates stay in use.
   *
   * If the transport listens on your own server, this applies only to outgoing connections, so also call
   * `server.setSecureContext({ cert, key, ca })`.
   *
   * @throws InvalidOptionError if the new settings are invalid, or if the transport was opened without `tls`
   * @throws QuorateError with code `server-not-owned` if the transport listens on your own server without `tls`
   */
  renewTls(tls: TlsOptions): void;
}

/** The WebSocket transport. It never changes the certificates of the user's server. */
export class WebSocketNode extends SecureNode implements WebSocketTransport {
  /** Whether the transport listens on the user's server without a `tls` option, and so has no certificates to renew. */
  readonly #hasOnlyServerCertificates: boolean;

  constructor(options: CheckedWebSocketOptions, connector: SecureConnector) {
    const sharesServer = options.listen !== null && 'server' in options.listen;
    // The user's server has its own certificates, so `tls` applies only to outgoing connections. `listen: null` makes
    // the base class validate it as a client's settings.
    super(sharesServer ? { ...options, listen: null } : options, connector);
    this.#hasOnlyServerCertificates = sharesServer && options.tls === null;
  }

  override renewTls(tls: TlsOptions): void {
    if (!this.#hasOnlyServerCertificates) return super.renewTls(tls);
    const remedy = 'renew its certificates with server.setSecureContext({ cert, key, ca })';
    throw new QuorateError('server-not-owned', `this transport does not own listen.server; ${remedy}`);
  }
}
