import { Gathered } from '../../../base/core/body.js';
import type { Clock } from '../../../base/core/clock.js';
import { soon } from '../../../base/waiting/index.js';

/** How much of a stream may wait to be read from a body, in bytes. One item may exceed it. */
const BUFFERED_BYTES = 1 << 16;

/** A body that is written as fast as it is read. All that is written in one turn of the event loop is one piece. */
export class BodyWriter {
  readonly body: ReadableStream<Uint8Array<ArrayBuffer>>;
  readonly #clock: Clock;
  readonly #waiting = new Gathered();
  #controller!: ReadableStreamDefaultController<Uint8Array>;
  #isOver = false;
  #isFlushing = false;
  #wake: () => void = () => {};

  /** @param onLeft - the reader has left the body */
  constructor(clock: Clock, onLeft: () => void) {
    this.#clock = clock;
    const source: UnderlyingDefaultSource<Uint8Array<ArrayBuffer>> = {
      start: (controller) => void (this.#controller = controller),
      pull: () => this.#flushSoon(),
      cancel: () => {
        this.#isOver = true;
        this.#wake();
        onLeft();
      },
    };
    this.body = new ReadableStream(source, { highWaterMark: BUFFERED_BYTES, size: ({ length }) => length });
  }

  /** Writes bytes, and waits until there is room for more. */
  async write(bytes: Uint8Array): Promise<void> {
    this.#add(bytes);
    while (this.#waiting.length >= BUFFERED_BYTES && !this.#isOver)
      await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  /** Writes a filler, unless something waits to be read. */
  touch(filler: Uint8Array): void {
    if (this.#waiting.length === 0 && this.#controller.desiredSize === BUFFERED_BYTES) this.#add(filler);
  }

  /** Ends the body, after the last bytes if there are any. */
  end(last?: Uint8Array): void {
    if (this.#isOver) return;
    if (last !== undefined) this.#waiting.add(last);
    if (this.#waiting.length > 0) this.#controller.enqueue(this.#waiting.take());
    this.#isOver = true;
    this.#controller.close();
  }

  #add(bytes: Uint8Array): void {
    if (this.#isOver) return;
    this.#waiting.add(bytes);
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushing || this.#waiting.length === 0) return;
    this.#isFlushing = true;
    soon(this.#clock, this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushing = false;
    if (this.#isOver || this.#waiting.length === 0 || this.#controller.desiredSize! <= 0) return;
    this.#controller.enqueue(this.#waiting.take());
    this.#wake();
  };
}

/** The pieces of a body, each read when it is asked for. */
export class BodyReader {
  readonly #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #failure: { readonly reason: unknown } | undefined;

  constructor(body: ReadableStream<Uint8Array> | null) {
    this.#reader = body?.getReader();
  }

  /** The next piece; `undefined` after the last. @throws what it has failed with */
  async read(): Promise<Uint8Array | undefined> {
    const read = await this.#reader?.read();
    if (this.#failure !== undefined) throw this.#failure.reason;
    return read?.value;
  }

  /** Ends the reading, also while it waits for a piece. */
  fail(reason: unknown): void {
    this.#failure ??= { reason };
    this.cancel();
  }

  /** Tells the sender that no more is wanted. */
  cancel(): void {
    void this.#reader?.cancel().catch(() => {});
  }
}

/** The body of a request. @throws TypeError when something else has read it */
export function bodyOf(request: Request): Request['body'] {
  if (request.bodyUsed || (request.body === null && hasLength(request))) throw bodyIsGone();
  return request.body;
}

/** Whether a request says that its body is not empty. */
export function hasLength({ headers }: Request): boolean {
  return Number(headers.get('content-length')) > 0;
}

/** A mistake of the program and not of its client, so that `onError` gets it. */
export function bodyIsGone(): TypeError {
  return new TypeError('the body of the request was read already; call httpHandler before any body parser');
}

/** Keep nginx and middleware that compresses from holding items back. */
export const UNBUFFERED = { 'x-accel-buffering': 'no', 'cache-control': 'no-transform' };

/** With its length: nginx asks by HTTP/1.0, where a body that was cut would otherwise look whole. */
export function respond(status: number, body: Uint8Array, type: string): Response {
  const headers = { 'content-type': type, 'content-length': String(body.length) };
  return new Response(body as Uint8Array<ArrayBuffer>, { status, headers });
}
