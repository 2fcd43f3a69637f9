import type { OnReadOpts } from 'node:net';

/** How much is read at once. */
const READ_BYTES = 65_536;

/** Takes what a socket has read. */
export interface Reader {
  /** Sees it in memory that is used again. Returns whether that was all that is to be done with it. */
  glance(memory: Buffer, length: number): boolean;
  /** Gets it otherwise, in memory of its own. */
  received(data: Buffer): void;
}

/**
 * The option `onread` of a socket, which reads into the same memory again and again. Small pieces are copied out of it: to give each
 * memory of its own, as sockets do otherwise, costs a tenth of a proxied request.
 */
export function readBuffer(reader: Reader): OnReadOpts {
  let memory = Buffer.allocUnsafeSlow(READ_BYTES);
  return {
    buffer: () => memory,
    callback(length) {
      const read = memory;
      if (reader.glance(read, length)) return true;
      if (length < READ_BYTES / 2) {
        const piece = Buffer.allocUnsafe(length);
        read.copy(piece, 0, 0, length);
        reader.received(piece);
      } else {
        memory = Buffer.allocUnsafeSlow(READ_BYTES);
        reader.received(read.subarray(0, length));
      }
      return true;
    },
  };
}
