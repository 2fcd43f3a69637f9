import type { Socket } from 'node:net';
import type { NodeId } from '../../../base/core/node-id.js';
import { systemClock } from '../../../base/core/system.js';
import { FrameParser, LENGTH_BYTES } from '../stream/frame.js';

/** Who uses a {@link PacketSocket}. */
export interface PacketSocketUser {
  /** Bytes came that were sent in one go. */
  frame(socket: PacketSocket, bytes: Buffer): void;
  /** The other side announced more than it may send, or nothing. */
  badLength(socket: PacketSocket): void;
  /** Nothing more can be sent: it is closed, or is about to be. Told at least once. */
  ended(socket: PacketSocket): void;
}

/**
 * A connection for packets, each behind its length as four bytes, big-endian. It closes when nothing was said for a while. What is
 * on its way then still arrives: each side goes on reading until the other one has ended, too.
 */
export class PacketSocket {
  /** Who is at the other side; `null` while that is not known. */
  peer: NodeId | null = null;
  readonly #socket: Socket;
  readonly #parser: FrameParser;
  readonly #user: PacketSocketUser;
  #canSend = true;

  /**
   * @param socket - with `allowHalfOpen`
   * @param maxFrameBytes - the largest frame that it accepts at first
   */
  constructor(socket: Socket, maxFrameBytes: number, user: PacketSocketUser) {
    this.#socket = socket;
    this.#user = user;
    this.#parser = new FrameParser(maxFrameBytes, {
      frame: (bytes) => {
        user.frame(this, Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
        return !socket.destroyed;
      },
      badLength: () => user.badLength(this),
    });
    socket.on('data', (chunk) => this.#parser.push(chunk));
    socket.on('end', () => this.end());
    socket.on('timeout', () => (this.#canSend && !socket.connecting ? this.end() : this.destroy()));
    socket.on('error', () => {}); // `close` follows
    socket.on('close', () => this.#stop());
  }

  /** Whether it takes packets. */
  get canSend(): boolean {
    return this.#canSend;
  }

  /** Bytes that were handed over and not sent. */
  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  /** Accepts frames of that size from now on. */
  set maxFrameBytes(bytes: number) {
    this.#parser.maxFrameBytes = bytes;
  }

  /** Ends it when nothing was said for that long, and at the second time whatever the other side does. */
  closeAfter(idleMs: number): void {
    this.#socket.setTimeout(idleMs);
  }

  /** @param done - told whether the system took it */
  send(bytes: Buffer, done: (error?: Error | null) => void): void {
    const length = Buffer.allocUnsafe(LENGTH_BYTES);
    length.writeUInt32BE(bytes.length);
    this.#socket.cork();
    this.#socket.write(length);
    this.#socket.write(bytes, done);
    this.#socket.uncork();
  }

  /** Closes it after all that was sent; what the other side has sent still arrives. */
  end(): void {
    if (!this.#canSend) return;
    this.#stop();
    this.#socket.end();
    this.#socket.setTimeout(this.#socket.timeout ?? 0); // counts from now
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** Resolves when it is closed: at once when the other side reads, else after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    if (this.#socket.closed) return;
    this.end();
    const cancel = systemClock.after(graceMs, () => this.destroy());
    await new Promise((resolve) => this.#socket.once('close', resolve));
    cancel();
  }

  #stop(): void {
    this.#canSend = false;
    this.#user.ended(this);
  }
}
