import { fromBase64 } from '../../../../base/core/binary-text.js';
import { readBody } from '../../../../base/core/body.js';
import { isQuorateError, MalformedError } from '../../../../base/core/errors.js';
import { encoder } from '../../../../base/core/utf8.js';
import { COMPRESSED, EnvelopeReader, tooLarge, type Envelope } from '../../envelopes.js';
import { isGzip } from '../../standard-calls.js';
import { bodyIsGone, bodyOf, BodyReader, hasLength } from '../bodies.js';
import { SEND_LESS } from '../serving.js';
import type { Uploads } from '../uploads.js';

/** Stops as soon as the result is too large. @throws MalformedError; QuorateError with code `too-large` */
async function decompress(bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
  if (bytes.length === 0) return bytes;
  const plain = new Blob([bytes as Uint8Array<ArrayBuffer>]).stream().pipeThrough(new DecompressionStream('gzip'));
  try {
    return await readBody(plain, maxBytes, SEND_LESS);
  } catch (cause) {
    throw isQuorateError(cause) ? cause : new MalformedError('a message is not valid gzip', { cause });
  }
}

/** The message of a call without streams: its body, or a part of its URL. @throws MalformedError; QuorateError */
export async function readMessage(request: Request, maxBytes: number, uploads: Uploads): Promise<Uint8Array> {
  const query = request.method === 'GET' ? new URL(request.url).searchParams : undefined;
  const isCompressed = isGzip(query ? query.get('compression') : request.headers.get('content-encoding'));
  const bytes = query ? messageIn(query) : await uploads.read(request, maxBytes);
  if (bytes.length === 0 && hasLength(request)) throw bodyIsGone();
  if (bytes.length > maxBytes) throw tooLarge(maxBytes, SEND_LESS);
  return isCompressed ? decompress(bytes, maxBytes) : bytes;
}

function messageIn(query: URLSearchParams): Uint8Array {
  const text = query.get('message');
  if (text === null) throw new MalformedError('the URL lacks the parameter message');
  if (query.get('base64') !== '1') {
    // It stands for each byte that is not UTF-8.
    if (text.includes('\uFFFD')) throw new MalformedError('the parameter message is not text; send it with base64=1');
    return encoder.encode(text);
  }
  try {
    return fromBase64(text.replaceAll('-', '+').replaceAll('_', '/'));
  } catch (cause) {
    throw new MalformedError('the parameter message is not base64', { cause });
  }
}

/** The messages of a call with streams, each read when it is asked for. */
export class RequestMessages {
  readonly #body: BodyReader;
  readonly #envelopes: EnvelopeReader;
  readonly #isGzip: boolean;
  readonly #maxBytes: number;
  /** Those of the last piece of the body. */
  #arrived: Iterator<Envelope, undefined> = [].values();
  /** What comes after them. */
  #failure: { readonly reason: unknown } | undefined;

  /** @throws RequestError with code `unsupported-type` */
  constructor(request: Request, maxBytes: number) {
    this.#isGzip = isGzip(request.headers.get('connect-content-encoding'));
    this.#body = new BodyReader(bodyOf(request));
    this.#envelopes = new EnvelopeReader(maxBytes, SEND_LESS);
    this.#maxBytes = maxBytes;
  }

  /** The next message; `undefined` after the last. @throws MalformedError; QuorateError with code `too-large`; the reason of `fail` */
  async next(): Promise<Uint8Array | undefined> {
    for (;;) {
      const { value } = this.#arrived.next();
      if (value !== undefined) return this.#open(value);
      if (this.#failure !== undefined) throw this.#failure.reason;
      const piece = await this.#body.read();
      if (piece === undefined) return void this.#envelopes.end();
      this.#take(piece);
    }
  }

  /** Drops what was not read and all that comes: `next` throws the reason. */
  fail(reason: unknown): void {
    this.#arrived = [].values();
    this.#failure ??= { reason };
    this.#body.fail(reason);
  }

  #take(piece: Uint8Array): void {
    const found: Envelope[] = [];
    try {
      this.#envelopes.push(piece, (one) => found.push(one));
    } catch (reason) {
      this.#failure = { reason };
    }
    this.#arrived = found.values();
  }

  #open({ flags, bytes }: Envelope): Uint8Array | Promise<Uint8Array> {
    if (flags === 0) return bytes;
    if (flags !== COMPRESSED)
      throw new MalformedError(`a message has the flags ${flags}, which are invalid in a request`);
    if (this.#isGzip) return decompress(bytes, this.#maxBytes);
    throw new MalformedError('a message is compressed, but connect-content-encoding names no compression');
  }
}
