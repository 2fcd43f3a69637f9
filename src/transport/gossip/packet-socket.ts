import type { Socket } from 'node:net';
import type { NodeId } from '../../core/node-id.ts';
import { systemClock } from '../../core/system.ts';
import { FrameParser, LENGTH_BYTES } from '../stream/frame.ts';

/** Receives the events of a {@link PacketSocket}. */
export interface PacketSocketListener {
  /** Called with each complete frame. */
  frame(socket: PacketSocket, bytes: Buffer): void;
  /** Called when the peer announces a frame that is empty or too large. */
  badLength(socket: PacketSocket): void;
  /** Called at least once when the socket is closed or closing, and can no longer send. */
  ended(socket: PacketSocket): void;
}

/**
 * A TCP connection that carries packets with a four-byte, big-endian length prefix. It half-closes when idle, so
 * packets in flight still arrive: each side keeps reading until the other side has closed too.
 */
export class PacketSocket {
  /** The peer's id; `null` until it is known. */
  peer: NodeId | null = null;
  readonly #socket: Socket;
  readonly #parser: FrameParser;
  readonly #listener: PacketSocketListener;
  #canSend = true;

  /**
   * @param socket - must have `allowHalfOpen` set
   * @param maxFrameBytes - the initial limit on incoming frames
   */
  constructor(socket: Socket, maxFrameBytes: number, listener: PacketSocketListener) {
    this.#socket = socket;
    this.#listener = listener;
    this.#parser = new FrameParser(maxFrameBytes, {
      frame: (bytes) => {
        listener.frame(this, Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
        return !socket.destroyed;
      },
      badLength: () => listener.badLength(this),
    });
    socket.on('data', (chunk: Buffer) => this.#parser.push(chunk));
    socket.on('end', () => this.end());
    socket.on('timeout', () => (this.#canSend && !socket.connecting ? this.end() : this.destroy()));
    socket.on('error', () => {}); // `close` follows
    socket.on('close', () => this.#stopSending());
  }

  get canSend(): boolean {
    return this.#canSend;
  }

  get isDestroyed(): boolean {
    return this.#socket.destroyed;
  }

  /** The bytes queued but not yet sent. */
  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  /** Changes the size limit for incoming frames. */
  set maxFrameBytes(bytes: number) {
    this.#parser.maxFrameBytes = bytes;
  }

  /** Half-closes the socket after `idleMs` of inactivity, and destroys it after a second such period. */
  setIdleTimeout(idleMs: number): void {
    this.#socket.setTimeout(idleMs);
  }

  /**
   * Sends one length-prefixed packet.
   *
   * @param done - called when the OS has accepted the bytes, or with the error
   */
  send(bytes: Buffer, done: (error?: Error | null) => void): void {
    const length = Buffer.allocUnsafe(LENGTH_BYTES);
    length.writeUInt32BE(bytes.length);
    this.#socket.cork();
    this.#socket.write(length);
    this.#socket.write(bytes, done);
    this.#socket.uncork();
  }

  /** Half-closes the socket after flushing. Data from the peer still arrives. */
  end(): void {
    if (!this.#canSend) return;
    this.#stopSending();
    this.#socket.end();
    this.#socket.setTimeout(this.#socket.timeout ?? 0); // restarts the idle timer
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** Closes gracefully, and destroys the socket if the peer has not closed within `graceMs`. */
  async close(graceMs: number): Promise<void> {
    if (this.#socket.closed) return;
    this.end();
    const cancel = systemClock.after(graceMs, () => this.destroy());
    await new Promise((resolve) => this.#socket.once('close', resolve));
    cancel();
  }

  #stopSending(): void {
    this.#canSend = false;
    this.#listener.ended(this);
  }
}
