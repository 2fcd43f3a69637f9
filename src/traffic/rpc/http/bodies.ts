/** Reads and writes the bodies of RPC calls over HTTP, as web streams. */
import { ByteCollector, readBody } from '../../../core/body.ts';
import type { Clock } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import { soon } from '../../../core/waiting/index.ts';
import type { Envelope, Framing } from '../envelopes.ts';
import { MessageReader, type MessageLimits } from '../message-reader.ts';

/** The buffer size of a streamed body, in bytes. A single item may exceed it. */
const BUFFERED_BYTES = 1 << 16;

/** Writes a body stream with backpressure. All writes in one event loop turn are merged into one chunk. */
export class BodyWriter {
  readonly body: ReadableStream<Uint8Array<ArrayBuffer>>;
  /** Whether the body has ended or been cancelled. */
  isEnded = false;
  readonly #clock: Clock;
  readonly #buffer = new ByteCollector();
  #controller!: ReadableStreamDefaultController<Uint8Array>;
  #isFlushing = false;
  #wake: () => void = () => {};

  /** @param onCancel - called when the reader cancels the body */
  constructor(clock: Clock, onCancel: () => void) {
    this.#clock = clock;
    const source: UnderlyingDefaultSource<Uint8Array<ArrayBuffer>> = {
      start: (controller) => void (this.#controller = controller),
      pull: () => this.#flushSoon(),
      cancel: () => {
        this.isEnded = true;
        this.#wake();
        onCancel();
      },
    };
    this.body = new ReadableStream(source, { highWaterMark: BUFFERED_BYTES, size: ({ length }) => length });
  }

  /** Writes bytes, and waits while the buffer is full. */
  async write(bytes: Uint8Array): Promise<void> {
    this.#add(bytes);
    while (this.#buffer.length >= BUFFERED_BYTES && !this.isEnded)
      await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  /** Writes keep-alive bytes, unless data is already buffered. */
  keepAlive(filler: Uint8Array): void {
    if (this.#buffer.length === 0 && this.#controller.desiredSize === BUFFERED_BYTES) this.#add(filler);
  }

  /** Ends the body, after the last bytes if there are any. */
  end(lastChunk?: Uint8Array): void {
    if (this.isEnded) return;
    if (lastChunk !== undefined) this.#buffer.add(lastChunk);
    if (this.#buffer.length > 0) this.#controller.enqueue(this.#buffer.take());
    this.isEnded = true;
    this.#controller.close();
  }

  /** Discards unread data, and fails the reader with `reason`. */
  reset(reason: Error): void {
    this.isEnded = true;
    this.#controller.error(reason);
    this.#wake();
  }

  #add(bytes: Uint8Array): void {
    if (this.isEnded) return;
    this.#buffer.add(bytes);
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushing || this.#buffer.length === 0) return;
    this.#isFlushing = true;
    soon(this.#clock, this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushing = false;
    if (this.isEnded || this.#buffer.length === 0 || this.#controller.desiredSize! <= 0) return;
    this.#controller.enqueue(this.#buffer.take());
    this.#wake();
  };
}

/** Reads messages from a body on demand. */
export class BodyMessages extends MessageReader {
  readonly #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;

  constructor(body: ReadableStream<Uint8Array> | null, framing: Framing, limits: MessageLimits, encoding?: string) {
    super(framing, limits, encoding);
    this.#reader = body?.getReader();
  }

  protected resume(): void {
    Promise.resolve(this.#reader?.read()).then(
      (read) => (read?.value === undefined ? this.end() : this.push(read.value)),
      (error: unknown) => this.fail(error),
    );
  }

  protected discard(): void {
    void this.#reader?.cancel().catch(() => {});
  }

  protected async gunzip(bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    if (bytes.length === 0) return bytes;
    return readBody(toStream(bytes).pipeThrough(new DecompressionStream('gzip')), maxBytes, '');
  }
}

/** Wraps bytes in a body stream. */
export function toStream(bytes: Uint8Array): ReadableStream<Uint8Array<ArrayBuffer>> {
  return new Blob([bytes as Uint8Array<ArrayBuffer>]).stream();
}

/** A framing that treats a request's whole body as one message. @throws QuorateError with code `too-large` */
export function wholeBody(request: Request, { maxBytes, remedy }: MessageLimits, flags = 0): Framing {
  const checkLength = (length: number): void => {
    if (length > maxBytes) throw new QuorateError('too-large', `the body has more than ${maxBytes} bytes; ${remedy}`);
  };
  checkLength(lengthOf(request));
  const buffer = new ByteCollector();
  const framing = {
    bufferedBytes: 0,
    push(chunk: Uint8Array): void {
      const length = buffer.length + chunk.length;
      checkLength(length);
      buffer.add(chunk);
      framing.bufferedBytes = length;
    },
    end(onMessage: (envelope: Envelope) => void): void {
      if (buffer.length === 0 && lengthOf(request) > 0) throw bodyConsumedError();
      onMessage({ flags, bytes: buffer.take() });
    },
  };
  return framing;
}

/** The body of a request. @throws TypeError when something else has read it */
export function bodyOf(request: Request): Request['body'] {
  if (request.bodyUsed || (request.body === null && lengthOf(request) > 0)) throw bodyConsumedError();
  return request.body;
}

function lengthOf({ headers }: Request): number {
  return Number(headers.get('content-length'));
}

/** The error for an already consumed body. It is a `TypeError`, so that it goes to `onError` as an application bug. */
export function bodyConsumedError(): TypeError {
  return new TypeError('the body of the request was read already; call httpHandler before any body parser');
}
