/** Reads and writes length-prefixed gRPC messages on HTTP/2 streams, with optional gzip compression. */
import type { Http2Stream } from 'node:http2';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { COMPRESSED, envelope, EnvelopeReader } from '../envelopes.ts';
import { MessageReader, type MessageLimits } from '../message-reader.ts';

/** The value of `grpc-accept-encoding`. */
export const ENCODINGS = 'identity,gzip';

/** Messages smaller than this are not worth compressing. */
const MIN_COMPRESSED_BYTES = 256;

/** Frames a message for sending. Returns a promise only if the message is compressed. */
export function frameMessage(bytes: Uint8Array, compresses: boolean): Uint8Array | Promise<Uint8Array> {
  const allocate = (length: number): Uint8Array => Buffer.allocUnsafe(length);
  if (!compresses || bytes.length < MIN_COMPRESSED_BYTES) return envelope(0, bytes, allocate);
  return promisify(gzip)(bytes).then((compressed) => envelope(COMPRESSED, compressed, allocate));
}

/** Writes a message, and waits for `drain` under backpressure. Never settles if the stream closes meanwhile. */
export async function writeMessage(stream: Http2Stream, bytes: Uint8Array, compresses: boolean): Promise<void> {
  const frame = await frameMessage(bytes, compresses);
  if (stream.writable && stream.write(frame)) return;
  await new Promise((resolve) => stream.once('drain', resolve));
}

/** The messages that arrive on an HTTP/2 stream. */
export class IncomingMessages extends MessageReader {
  readonly #stream: Http2Stream;

  /** @param encoding - the field `grpc-encoding` */
  constructor(stream: Http2Stream, encoding: string | string[] | undefined, limits: MessageLimits) {
    super(new EnvelopeReader(limits.maxBytes, limits.remedy), limits, encoding?.toString());
    this.#stream = stream;
    stream.on('data', (chunk: Buffer) => this.push(chunk) || stream.pause());
    stream.on('end', () => this.end());
  }

  /** Reads the stream's buffered data first, which would be lost when the connection closes. */
  override end(): void {
    while (this.#stream.readableLength > 0 && this.#stream.read() !== null); // each read emits `data`
    super.end();
  }

  protected resume(): void {
    this.#stream.resume();
  }

  protected discard(): void {
    this.#stream.resume();
  }

  protected gunzip(bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    return promisify(gunzip)(bytes, { maxOutputLength: maxBytes });
  }
}
