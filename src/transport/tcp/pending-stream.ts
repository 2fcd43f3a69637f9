import type { Socket } from 'node:net';
import { formatAddress } from '../../core/address.ts';
import type { ByteStream, ByteStreamListener, PeerCertificate, StreamRefusal } from '../stream/byte-stream.ts';

/**
 * An accepted socket that is still doing its TLS handshake or WebSocket upgrade. It acts as a stream from the start, so
 * that the handshake timeout and the connection limit apply to it too.
 */
export class PendingStream implements ByteStream {
  readonly remote: string;
  readonly host: string;
  admit: ByteStream['admit'];
  readonly #socket: Socket;
  #listener: ByteStreamListener | null = null;
  #inner: ByteStream | null = null;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.host = socket.remoteAddress ?? 'unknown';
    this.remote = formatAddress(this.host, socket.remotePort ?? 0);
    socket.on('error', () => {}); // `close` follows
    socket.once('close', () => this.#end());
  }

  get isTls(): boolean {
    return this.#inner?.isTls === true;
  }

  get certificate(): PeerCertificate | null {
    return this.#inner?.certificate ?? null;
  }

  begin(listener: ByteStreamListener): void {
    this.#listener = listener;
  }

  write(bytes: Uint8Array, written: () => void): void {
    this.#inner?.write(bytes, written);
  }

  end(): void {
    if (this.#inner === null) this.#socket.destroy();
    else this.#inner.end();
  }

  destroy(): void {
    if (this.#inner === null) this.#socket.destroy();
    else this.#inner.destroy();
  }

  /** Delegates to `inner`, the upgraded stream over the same socket. */
  upgrade(inner: ByteStream): void {
    if (this.#listener === null) {
      inner.destroy();
      return;
    }
    this.#inner = inner;
    this.#listener.progressed?.();
    inner.begin(this.#listener);
  }

  /**
   * Closes the stream after a failed upgrade.
   *
   * @param socket - the socket on which to write `response`, if the raw socket has already been wrapped
   */
  fail(error: Error | null, refusal: StreamRefusal | undefined, socket = this.#socket, response = ''): void {
    this.#end(error, refusal);
    if (response !== '') socket.write(response);
    socket.destroySoon();
  }

  #end(error: Error | null = null, refusal?: StreamRefusal): void {
    const listener = this.#inner === null ? this.#listener : null;
    this.#listener = null;
    listener?.closed(error, refusal);
  }
}

/** A server's pending streams, keyed by socket address so that they can be found from the upgraded socket. */
export class PendingStreams {
  readonly #streams = new Map<string, PendingStream>();

  /** A new stream for a socket that was just accepted. */
  add(socket: Socket): PendingStream {
    const stream = new PendingStream(socket);
    const key = keyOf(socket);
    this.#streams.set(key, stream);
    socket.once('close', () => {
      if (this.#streams.get(key) === stream) this.#streams.delete(key);
    });
    return stream;
  }

  /** Removes and returns the stream of a raw or upgraded socket; `null` if the socket has closed. */
  take(socket: Socket): PendingStream | null {
    const key = keyOf(socket);
    const stream = this.#streams.get(key) ?? null;
    this.#streams.delete(key);
    return stream;
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
