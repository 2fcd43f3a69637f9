import type { Socket } from 'node:net';
import { formatAddress } from '../../../base/core/address.js';
import type { ByteStream, ByteStreamListener, PeerCertificate, StreamRefusal } from '../stream/byte-stream.js';

/**
 * An accepted socket that is still doing its TLS handshake or WebSocket upgrade. It acts as a stream from the start, so
 * that the handshake timeout and the connection limit apply to it too.
 */
export class ArrivingStream implements ByteStream {
  readonly remote: string;
  readonly host: string;
  readonly #socket: Socket;
  #listener: ByteStreamListener | null = null;
  #carrier: ByteStream | null = null;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.host = socket.remoteAddress ?? 'unknown';
    this.remote = formatAddress(this.host, socket.remotePort ?? 0);
    socket.on('error', () => {}); // `close` follows
    socket.once('close', () => this.#end());
  }

  get certificate(): PeerCertificate | null {
    return this.#carrier?.certificate ?? null;
  }

  begin(listener: ByteStreamListener): void {
    this.#listener = listener;
  }

  write(bytes: Uint8Array, written: () => void): void {
    this.#carrier?.write(bytes, written);
  }

  end(): void {
    if (this.#carrier === null) this.#socket.destroy();
    else this.#carrier.end();
  }

  destroy(): void {
    if (this.#carrier === null) this.#socket.destroy();
    else this.#carrier.destroy();
  }

  /** Delegates to `inner`, the upgraded stream over the same socket. */
  arrived(carrier: ByteStream): void {
    if (this.#listener === null) {
      carrier.destroy();
      return;
    }
    this.#carrier = carrier;
    carrier.begin(this.#listener);
  }

  /**
   * Closes the stream after a failed upgrade.
   *
   * @param socket - the socket on which to write `response`, if the raw socket has already been wrapped
   */
  failed(error: Error | null, refusal: StreamRefusal | undefined, through = this.#socket, goodbye = ''): void {
    this.#end(error, refusal);
    if (goodbye !== '') through.write(goodbye);
    through.destroySoon();
  }

  #end(error: Error | null = null, refusal?: StreamRefusal): void {
    const listener = this.#carrier === null ? this.#listener : null;
    this.#listener = null;
    listener?.closed(error, refusal);
  }
}

/** A server's pending streams, keyed by socket address so that they can be found from the upgraded socket. */
export class Arrivals {
  readonly #arriving = new Map<string, ArrivingStream>();

  /** A new stream for a socket that was just accepted. */
  add(socket: Socket): ArrivingStream {
    const stream = new ArrivingStream(socket);
    const key = keyOf(socket);
    this.#arriving.set(key, stream);
    socket.once('close', () => {
      if (this.#arriving.get(key) === stream) this.#arriving.delete(key);
    });
    return stream;
  }

  /** Removes and returns the stream of a raw or upgraded socket; `null` if the socket has closed. */
  take(socket: Socket): ArrivingStream | null {
    const key = keyOf(socket);
    const stream = this.#arriving.get(key) ?? null;
    this.#arriving.delete(key);
    return stream;
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
