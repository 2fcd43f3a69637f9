import type { Http2Stream } from 'node:http2';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { MalformedError } from '../../../base/core/errors.js';
import { deferred, type Deferred } from '../../../base/waiting/index.js';
import { COMPRESSED, envelope, EnvelopeReader, tooLarge, type Envelope } from '../envelopes.js';
import { SMALL_BYTES } from '../budget.js';

/** The largest message that is taken by default, as in all of gRPC. */
export const MAX_MESSAGE_BYTES = 4 << 20;

/** The value of `grpc-accept-encoding`. */
export const ENCODINGS = 'identity,gzip';

/** Smaller messages do not gain by compression. */
const MIN_COMPRESSED_BYTES = 256;

/** A message as it is sent: at once, unless it is compressed. */
export function framed(bytes: Uint8Array, compresses: boolean): Uint8Array | Promise<Uint8Array> {
  const allocate = (length: number): Uint8Array => Buffer.allocUnsafe(length);
  if (!compresses || bytes.length < MIN_COMPRESSED_BYTES) return envelope(0, bytes, allocate);
  return promisify(gzip)(bytes).then((small) => envelope(COMPRESSED, small, allocate));
}

/** Sends a message of a stream, and waits while the peer is behind. Never ends on a stream that closes meanwhile. */
export async function writeMessage(stream: Http2Stream, bytes: Uint8Array, compresses: boolean): Promise<void> {
  const frame = await framed(bytes, compresses);
  if (stream.writable && stream.write(frame)) return;
  await new Promise((resolve) => stream.once('drain', resolve));
}

/** What limits the messages that arrive. */
export interface MessageLimits {
  readonly maxBytes: number;
  /** What to do about a larger message, for the error. */
  readonly remedy: string;
  /** Resolves when a large message may be read. */
  readonly reserve?: (bytes: number) => Promise<void>;
  /** Called with the size of each piece that arrives. */
  readonly moved?: (bytes: number) => void;
}

/** The messages that arrive on a stream of HTTP/2. The peer is held back while they are not read. */
export class IncomingMessages {
  readonly #stream: Http2Stream;
  readonly #encoding: unknown;
  readonly #limits: MessageLimits;
  readonly #reader: EnvelopeReader;
  readonly #arrived: Envelope[] = [];
  /** How many of them were read. */
  #read = 0;
  /** Whether room is reserved for the message that is arriving. */
  #isReserved = false;
  #state: 'open' | 'ended' | { readonly reason: unknown } = 'open';
  #change: Deferred | undefined;

  /** @param encoding - the field `grpc-encoding` */
  constructor(stream: Http2Stream, encoding: unknown, limits: MessageLimits) {
    this.#stream = stream;
    this.#encoding = encoding;
    this.#limits = limits;
    const reader = (this.#reader = new EnvelopeReader(limits.maxBytes, limits.remedy));
    const add = (found: Envelope): void => {
      this.#arrived.push(found);
      this.#isReserved = false;
    };
    stream.on('data', (piece: Buffer) =>
      this.#step(() => {
        limits.moved?.(piece.length);
        if (this.#arrived.length > 0) stream.pause();
        reader.push(piece, add);
        if (this.#needsRoom) stream.pause();
      }),
    );
    stream.on('end', () => this.end());
  }

  /** No more comes. Takes what the stream still holds, which would be lost when its connection closes. */
  end(): void {
    while (this.#stream.readableLength > 0 && this.#stream.read() !== null); // each piece is an event `data`
    this.#step(() => {
      this.#reader.end();
      this.#state = 'ended';
    });
  }

  /**
   * The next message; `undefined` after the last. For one reader at a time. A stream that is reset may seem to end, so its owner must look
   * at that, and call `fail`.
   *
   * @throws MalformedError; QuorateError with code `too-large`; the reason of `fail`
   */
  async next(): Promise<Uint8Array | undefined> {
    while (this.#arrived.length === 0) {
      if (this.#state === 'ended') return undefined;
      if (this.#state !== 'open') throw this.#state.reason;
      if (this.#needsRoom) {
        await this.#limits.reserve!(this.#reader.awaitedBytes);
        this.#isReserved = true;
        continue;
      }
      this.#stream.resume();
      await (this.#change ??= deferred()).promise;
    }
    const { flags, bytes } = this.#arrived[this.#read++]!;
    if (this.#read === this.#arrived.length) this.#arrived.length = this.#read = 0;
    return flags === 0 ? bytes : this.#decompress(flags, bytes);
  }

  /** Drops what was not read and all that comes: `next` throws the reason. */
  fail(reason: unknown): void {
    this.#arrived.length = this.#read = 0;
    this.#state = { reason };
    this.#stream.resume();
    this.#changed();
  }

  get #needsRoom(): boolean {
    return this.#reader.awaitedBytes > SMALL_BYTES && !this.#isReserved && this.#limits.reserve !== undefined;
  }

  /** Messages that came before an error are still read. */
  #step(action: () => void): void {
    if (this.#state !== 'open') return;
    try {
      action();
    } catch (reason) {
      this.#state = { reason };
    }
    this.#changed();
  }

  #changed(): void {
    this.#change?.resolve();
    this.#change = undefined;
  }

  async #decompress(flags: number, bytes: Uint8Array): Promise<Uint8Array> {
    const [encoding = 'identity', { maxBytes, remedy }] = [this.#encoding as string | undefined, this.#limits];
    if (flags !== COMPRESSED) throw new MalformedError(`a message has the flags ${flags}, which are invalid in gRPC`);
    if (encoding === 'identity')
      throw new MalformedError('a message is compressed, but grpc-encoding names no compression');
    if (encoding !== 'gzip')
      throw new MalformedError(`a message uses the unsupported compression ${encoding.slice(0, 40)}; use gzip`);
    try {
      return await promisify(gunzip)(bytes, { maxOutputLength: maxBytes });
    } catch (cause) {
      if (cause instanceof RangeError) throw tooLarge(maxBytes, remedy);
      throw new MalformedError('a message is not valid gzip', { cause });
    }
  }
}
