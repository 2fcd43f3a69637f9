import { Gathered } from '../../../base/core/body.js';
import type { Clock } from '../../../base/core/clock.js';
import { MalformedError, QuorateError } from '../../../base/core/errors.js';
import { json } from '../json.js';
import { BodyReader, BodyWriter } from './bodies.js';

/** The content type of streams: a line of JSON for each item. */
export const LINES_TYPE = 'application/x-ndjson';

/** The largest item that `httpClient` takes, in bytes, as over TCP. */
export const MAX_ITEM_BYTES = 8 << 20;

/** How it says so in the header field `accept`, so that the server fails the call itself. Other readers have no limit. */
export const LIMITED_LINES = `${LINES_TYPE}; max-item-bytes=${MAX_ITEM_BYTES}`;

/** The largest item that the sender of a request takes. */
export function maxItemBytesOf({ headers }: Request): number {
  return Number(/max-item-bytes=(\d+)/.exec(headers.get('accept') ?? '')?.[1] ?? Infinity);
}

const NEWLINE = 10;

/** A body of lines, written as fast as it is read. */
export class LineWriter {
  readonly body: BodyWriter['body'];
  readonly #writer: BodyWriter;

  /** @param onLeft - the reader has left the body */
  constructor(clock: Clock, onLeft: () => void) {
    this.#writer = new BodyWriter(clock, onLeft);
    this.body = this.#writer.body;
  }

  /** Writes a value, and waits until there is room for the next one. @throws QuorateError with code `not-encodable` or `too-large` */
  async write(value: unknown, maxBytes = Infinity): Promise<void> {
    const line = lineOf(value);
    if (line.length - 1 > maxBytes) throw tooLarge(maxBytes);
    await this.#writer.write(line);
  }

  /** Writes an empty line, unless something waits to be read. */
  touch(): void {
    this.#writer.touch(Uint8Array.of(NEWLINE));
  }

  /** Ends the body, after a last value if there is one. */
  end(last?: unknown): void {
    this.#writer.end(last === undefined ? undefined : lineOf(last));
  }
}

function lineOf(value: unknown): Uint8Array {
  const text = json.encode(value ?? null);
  const line = new Uint8Array(text.length + 1);
  line.set(text);
  line[text.length] = NEWLINE;
  return line;
}

/** The values in the lines of a body, each read when it is asked for. */
export class LineReader implements AsyncIterable<unknown> {
  readonly #reader: BodyReader;
  readonly #maxBytes: number;

  /** @param maxBytes - how many one line may have */
  constructor(body: ReadableStream<Uint8Array> | null, maxBytes: number) {
    this.#reader = new BodyReader(body);
    this.#maxBytes = maxBytes;
  }

  /** Ends the reading, also while it waits for a line. */
  fail(reason: unknown): void {
    this.#reader.fail(reason);
  }

  /** @throws what it has failed with; MalformedError; QuorateError with code `too-large` */
  async *[Symbol.asyncIterator](): AsyncGenerator<unknown, void, undefined> {
    const line = new Gathered();
    try {
      for (let chunk = await this.#reader.read(); chunk !== undefined; chunk = await this.#reader.read()) {
        let start = 0;
        for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, start)) {
          const bytes = this.#complete(line, chunk.subarray(start, end));
          start = end + 1;
          if (!isBlank(bytes)) yield valueOf(bytes);
        }
        this.#gather(line, chunk.subarray(start));
      }
      const last = line.take();
      if (!isBlank(last)) yield valueOf(last);
    } finally {
      this.#reader.cancel();
    }
  }

  /** A line with its last piece; most have only one, and need no copy. */
  #complete(line: Gathered, piece: Uint8Array): Uint8Array {
    if (line.length === 0 && piece.length <= this.#maxBytes) return piece;
    this.#gather(line, piece);
    return line.take();
  }

  #gather(line: Gathered, piece: Uint8Array): void {
    if (line.length + piece.length > this.#maxBytes) throw tooLarge(this.#maxBytes);
    line.add(piece);
  }
}

function tooLarge(maxBytes: number): QuorateError {
  const remedy = 'send smaller items, or raise maxBodyBytes of httpHandler if a client sends them';
  const message = `an item of the stream has more than ${maxBytes} bytes; ${remedy}`;
  return new QuorateError('too-large', message, { outcome: 'unknown' });
}

/** Senders write empty lines so that nothing between takes a quiet stream for a dead one. */
function isBlank(line: Uint8Array): boolean {
  return line.length === 0 || (line.length === 1 && line[0] === 13);
}

function valueOf(line: Uint8Array): unknown {
  try {
    return json.decode(line);
  } catch (cause) {
    throw new MalformedError('a line of the stream is not JSON', { outcome: 'unknown', cause });
  }
}
