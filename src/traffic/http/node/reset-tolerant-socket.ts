import { Socket } from 'node:net';
import { Duplex } from 'node:stream';

type WriteCallback = (error?: NodeJS.ErrnoException | null) => void;

/**
 * A socket that stays open for reading when a write fails because the peer has closed. A server may respond early and
 * close, for example when the request body is too large. A plain socket would be destroyed by the next write, and that
 * response would be lost.
 */
export class ResetTolerantSocket extends Socket {
  override _write(chunk: unknown, encoding: BufferEncoding, done: WriteCallback): void {
    super._write(chunk, encoding, ignoreReset(done));
  }

  override _writev(chunks: { chunk: unknown; encoding: BufferEncoding }[], done: WriteCallback): void {
    super._writev!(chunks, ignoreReset(done));
  }
}

/**
 * Wraps a write callback to ignore errors caused by the peer closing. Reads still return the remaining data, then EOF.
 */
function ignoreReset(done: WriteCallback): WriteCallback {
  return (error) => done(error?.code === 'EPIPE' || error?.code === 'ECONNRESET' ? null : error);
}

/** Wraps a socket in a plain stream for TLS. Given the socket itself, TLS would bypass the overridden write methods. */
export function asStream(socket: Socket): Duplex {
  const stream = new Duplex({
    read: () => socket.resume(),
    write: (data: Buffer, _, done) => socket.write(data, done),
    final: (done) => socket.end(done),
    destroy(error, done) {
      socket.destroy();
      done(error);
    },
  });
  socket.on('data', (data) => stream.push(data) || socket.pause());
  socket.on('end', () => stream.push(null)).on('error', (error) => stream.destroy(error));
  return stream;
}
