import { InvalidOptionError } from '../../core/errors.ts';
import type { StreamConnector } from '../stream/byte-stream.ts';
import { StreamNode, type StreamTransport } from '../stream/node.ts';
import type { CheckedStreamOptions } from '../stream/options.ts';
import { RecordCipher } from './record-cipher.ts';
import { checkTls, type CheckedTls, type TlsOptions } from './tls-options.ts';

/** A transport that supports TLS and can renew its certificates while it runs. */
export interface SecureTransport extends StreamTransport {
  /**
   * Uses new certificates for future connections. Open connections and `clientCertificates` do not change. If it
   * throws, the old certificates stay in use.
   *
   * @throws InvalidOptionError if the new settings are invalid, or if the transport was opened without `tls`
   */
  renewTls(tls: TlsOptions): void;
}

/** A connector that uses TLS if the `tls` option is set. */
export interface SecureConnector extends StreamConnector {
  /** Uses new certificates for future connections. {@link checkTls} has already validated them. */
  renew(tls: CheckedTls): void;
}

/** Options of {@link SecureNode}. */
export interface SecureOptions {
  readonly stream: CheckedStreamOptions;
  readonly tls: CheckedTls | null;
  /** `null` for a client, which only dials. */
  readonly listen: object | null;
}

/** A stream transport that encrypts with its secret, and can renew its TLS certificates. */
export class SecureNode extends StreamNode implements SecureTransport {
  readonly #options: SecureOptions;
  readonly #connector: SecureConnector;

  constructor(options: SecureOptions, connector: SecureConnector) {
    super({ ...options.stream, Cipher: RecordCipher }, connector);
    this.#options = options;
    this.#connector = connector;
  }

  renewTls(tls: TlsOptions): void {
    const { tls: current, listen } = this.#options;
    if (current === null)
      throw new InvalidOptionError('tls', tls, 'left out, because the transport was opened without TLS');
    const { clientCertificates } = current;
    this.#connector.renew(checkTls(this.id, { ...tls, clientCertificates }, listen !== null));
  }
}
