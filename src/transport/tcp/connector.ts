import { createServer, isIP, type AddressInfo, type Server, type Socket } from 'node:net';
import { connect as connectSecurely, createServer as createSecureServer, type Server as SecureServer } from 'node:tls';
import { formatAddress, parseAddress, type HostPort } from '../../core/address.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { ByteStream } from '../stream/byte-stream.ts';
import { checkAddress, listen } from './address.ts';
import { refusalByTls } from './certificate.ts';
import { attemptTimeoutOption } from './dial-steps.ts';
import type { CheckedTcpOptions } from './options.ts';
import { PendingStreams } from './pending-stream.ts';
import type { SecureConnector } from './secure-node.ts';
import { sharedLookup } from './shared-lookup.ts';
import { SocketStream } from './socket-stream.ts';
import type { CheckedTls } from './tls-options.ts';

/** Dials and accepts sockets, plain or with TLS. */
export class TcpConnector implements SecureConnector {
  readonly checkAddress = checkAddress;
  readonly #options: CheckedTcpOptions;
  /** The addresses whose next dial omits the server name (SNI). */
  readonly #withoutServerName = new Set<string>();
  readonly #lookup = sharedLookup();
  #tls: CheckedTls | null;
  #server: Server | SecureServer | null = null;

  constructor(options: CheckedTcpOptions) {
    this.#options = options;
    this.#tls = options.tls;
  }

  get address(): string | null {
    const bound = this.#server?.address() as AddressInfo | null | undefined;
    return bound ? formatAddress(bound.address, bound.port) : null;
  }

  /** Starts listening. @throws QuorateError if the address cannot be bound */
  async bind(endpoint: HostPort): Promise<void> {
    const tls = this.#tls;
    // With `rejectUnauthorized`, a bad certificate would look like a broken connection to both sides. Instead, our
    // handshake refuses a peer without a valid certificate before trusting any of its data.
    const clientAuthOptions = { requestCert: tls?.clientCertificates === true, rejectUnauthorized: false };
    const server = tls === null ? createServer() : createSecureServer({ ...tls.context, ...clientAuthOptions });
    await listen(server, endpoint, this.#options.stream.maxConnections);
    this.#server = server;
  }

  renew(tls: CheckedTls): void {
    this.#tls = tls;
    if (this.#server !== null) (this.#server as SecureServer).setSecureContext(tls.context);
  }

  dial(address: string, _id: NodeId, timeoutMs: number): ByteStream {
    const { keepAliveMs } = this.#options;
    const endpoint = {
      ...parseAddress('address', address),
      ...attemptTimeoutOption(timeoutMs),
      lookup: this.#lookup,
    };
    if (this.#tls === null) return SocketStream.dial(endpoint, keepAliveMs);
    // Skip the host name check: addresses change, so the handshake checks the certificate against the node id.
    const verifyOptions = { rejectUnauthorized: true, checkServerIdentity: () => undefined };
    const servername = endpoint.host.replace(/\.$/, ''); // RFC 6066 allows neither a trailing dot nor an IP address
    const hasName = isIP(servername) === 0;
    const nameOption = hasName && !this.#withoutServerName.has(address) && { servername };
    const socket = connectSecurely({ ...endpoint, ...nameOption, ...this.#tls.context, ...verifyOptions });
    if (hasName) this.#toggleServerNameOnFailure(socket, address);
    const stream = new SocketStream(socket, keepAliveMs, true);
    stream.steps.watch(socket, endpoint.host);
    return stream;
  }

  /**
   * Switches SNI on or off for the next dial if this connection closes before the peer sends any data. Some proxies
   * need the server name for routing, while others reject or misroute names that they do not know.
   */
  #toggleServerNameOnFailure(socket: Socket, address: string): void {
    const toggle = (): void => {
      if (!this.#withoutServerName.delete(address)) this.#withoutServerName.add(address);
    };
    socket.once('connect', () => socket.once('close', toggle).once('data', () => socket.off('close', toggle)));
  }

  listen(accept: (stream: ByteStream) => void, failed: (error: Error) => void): void {
    const server = this.#server;
    if (server === null) return;
    server.on('error', failed);
    if (this.#tls === null) {
      server.on('connection', (socket: Socket) => accept(new SocketStream(socket, this.#options.keepAliveMs, false)));
    } else {
      this.#listenSecurely(server as SecureServer, accept, this.#tls.clientCertificates);
    }
  }

  async close(): Promise<void> {
    this.#lookup.close();
    const server = this.#server;
    if (server !== null) await new Promise<void>((resolve) => server.close(() => resolve()));
  }

  #listenSecurely(server: SecureServer, accept: (stream: ByteStream) => void, requiresCertificate: boolean): void {
    const pendingStreams = new PendingStreams();
    server.on('connection', (socket: Socket) => accept(pendingStreams.add(socket)));
    server.on('secureConnection', (socket) => {
      const inner = new SocketStream(socket, this.#options.keepAliveMs, requiresCertificate);
      const stream = pendingStreams.take(socket);
      if (stream === null) inner.destroy();
      else stream.upgrade(inner);
    });
    server.on('tlsClientError', (error, socket) => pendingStreams.take(socket)?.fail(error, refusalByTls(error)));
  }
}
