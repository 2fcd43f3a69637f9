import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';
import { TLSSocket } from 'node:tls';
import { formatAddress } from '../../core/address.ts';
import type { ByteStream, ByteStreamListener, PeerCertificate } from '../stream/byte-stream.ts';
import { peerCertificate, refusalByTls } from './certificate.ts';
import { DialSteps } from './dial-steps.ts';

/** The read buffer that all outgoing sockets without TLS share. */
let sharedReadBuffer: Uint8Array | undefined;

/** A socket, plain or with TLS, as a {@link ByteStream}. */
export class SocketStream implements ByteStream {
  readonly remote: string;
  readonly host: string;
  readonly steps = new DialSteps();
  readonly #socket: Socket;
  readonly #requiresCertificate: boolean;
  #certificate: PeerCertificate | null = null;
  #listener: ByteStreamListener | null = null;

  /**
   * Opens a plain TCP connection that reads into the shared buffer, which saves allocating a buffer for each read.
   * Node.js offers the `onread` option only for outgoing sockets.
   */
  static dial(endpoint: TcpNetConnectOpts, keepAliveMs: number): SocketStream {
    const buffer = (sharedReadBuffer ??= new Uint8Array(65_536));
    const callback = (length: number): boolean => {
      stream.#listener?.data(buffer.subarray(0, length), true);
      return true;
    };
    const stream = new SocketStream(connect({ ...endpoint, onread: { buffer, callback } }), keepAliveMs, false);
    stream.steps.watch(stream.#socket, endpoint.host!);
    return stream;
  }

  /**
   * @param keepAliveMs - how long the socket may be silent before the system probes it; 0 never probes
   * @param requiresCertificate - whether the other side must show a certificate
   */
  constructor(socket: Socket, keepAliveMs: number, requiresCertificate: boolean) {
    this.#socket = socket;
    this.#requiresCertificate = requiresCertificate;
    this.host = socket.remoteAddress ?? 'unknown';
    this.remote = formatAddress(this.host, socket.remotePort ?? 0);
    socket.on('error', () => {}); // `close` follows, and reports the error
    socket.setNoDelay(true);
    keepAlive(socket, keepAliveMs);
  }

  get isUnanswered(): boolean {
    return this.#socket.connecting;
  }

  get isTls(): boolean {
    return this.#socket instanceof TLSSocket;
  }

  get certificate(): PeerCertificate | null {
    // Cached, because on the dialing side Node.js 26.0 returns the certificate only once.
    if (this.#requiresCertificate) this.#certificate ??= peerCertificate(this.#socket as TLSSocket);
    return this.#certificate;
  }

  begin(listener: ByteStreamListener): void {
    const socket = this.#socket;
    this.#listener = listener;
    this.steps.listener = listener;
    socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', () => listener.connected());
    socket.on('data', (chunk: Uint8Array) => listener.data(chunk, false));
    socket.once('close', () => listener.closed(socket.errored, refusalByTls(socket.errored)));
  }

  write(bytes: Uint8Array, written: () => void): void {
    const socket = this.#socket;
    if (!socket.destroyed) socket.write(bytes, (error) => error || written());
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

/** Enables TCP keep-alive, unless `keepAliveMs` is 0. Rounds up, since Node.js rounds down to whole seconds. */
export function keepAlive(socket: Socket, keepAliveMs: number): void {
  if (keepAliveMs > 0) socket.setKeepAlive(true, Math.ceil(keepAliveMs / 1000) * 1000);
}
