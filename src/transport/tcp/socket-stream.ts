import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { ByteStream, ByteStreamListener, PeerCertificate } from '../stream/byte-stream.js';
import { formatAddress, inMicrotask } from '../../core/index.js';
import { peerCertificate, refusalByTls } from './certificate.js';
import { keepAlive } from './keep-alive.js';

/** What all sockets that were dialed without TLS read into, one after the other. */
let memory: Uint8Array | undefined;

const NO_BYTES = /* @__PURE__ */ new Uint8Array(0);

/**
 * A socket, plain or with TLS, as a {@link ByteStream}.
 *
 * Streams of Node.js call `process.nextTick` after each read, and after each write with a callback. A process that wakes for one message
 * at a time pays dearly for that, so reads and answers go around it.
 */
export class SocketStream implements ByteStream {
  readonly remote: string;
  readonly host: string;
  readonly #socket: Socket;
  readonly #certified: boolean;
  #certificate: PeerCertificate | null = null;
  #listener: ByteStreamListener | null = null;
  /** Whether bytes came since the last write. */
  #hasRead = false;

  /**
   * Dials without TLS. Such a socket can read into memory that is used again, which Node.js does not offer for those that were accepted: a frame
   * that spans reads then takes new memory once, not twice.
   */
  static dial(where: TcpNetConnectOpts, keepAliveMs: number): SocketStream {
    const buffer = (memory ??= new Uint8Array(65_536));
    const callback = (length: number): boolean => {
      stream.#read(buffer.subarray(0, length), true);
      return true;
    };
    const stream = new SocketStream(connect({ ...where, onread: { buffer, callback } }), keepAliveMs, false);
    return stream;
  }

  /**
   * @param keepAliveMs - how long the socket may be silent before the system probes it; 0 never probes
   * @param certified - whether the other side must show a certificate
   */
  constructor(socket: Socket, keepAliveMs: number, certified: boolean) {
    this.#socket = socket;
    this.#certified = certified;
    this.host = socket.remoteAddress ?? 'unknown';
    this.remote = formatAddress(this.host, socket.remotePort ?? 0);
    socket.on('error', () => {}); // `close` follows, and tells what it was
    socket.setNoDelay(true);
    keepAlive(socket, keepAliveMs);
  }

  get isUnanswered(): boolean {
    return this.#socket.connecting;
  }

  get certificate(): PeerCertificate | null {
    // Read once: the side that dialed gets it from Node 20 the first time only.
    if (this.#certified) this.#certificate ??= peerCertificate(this.#socket as TLSSocket);
    return this.#certificate;
  }

  begin(listener: ByteStreamListener): void {
    const socket = this.#socket;
    this.#listener = listener;
    socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', () => listener.connected());
    onBytes(socket, (chunk) => this.#read(chunk, false));
    socket.once('close', () => listener.closed(socket.errored, refusalByTls(socket.errored)));
  }

  #read(chunk: Uint8Array, isLent: boolean): void {
    this.#hasRead = true;
    this.#listener?.data(chunk, isLent);
  }

  /**
   * A short write after a read is likely an answer and all there is to say, and the system takes it at once, except with TLS. Any other write
   * waits for its callback, which comes after all microtasks: what those send gathers meanwhile.
   */
  write(bytes: Uint8Array, written: () => void): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    const isAnswer = this.#hasRead && bytes.length < socket.writableHighWaterMark;
    this.#hasRead = false;
    if (!isAnswer || socket instanceof TLSSocket) return void socket.write(bytes, written);
    socket.write(bytes);
    if (socket.writableLength === 0) inMicrotask(written);
    else socket.write(NO_BYTES, written);
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

/** Listens to `data`, and takes what the socket pushes into its stream before the stream does, unless older bytes wait there. */
function onBytes(socket: Socket, listener: (chunk: Uint8Array) => void): void {
  const push = socket.push.bind(socket);
  socket.on('data', listener);
  socket.push = (chunk: Uint8Array | null): boolean => {
    if (chunk === null || socket.readableLength > 0) return push(chunk);
    listener(chunk);
    return true;
  };
}
