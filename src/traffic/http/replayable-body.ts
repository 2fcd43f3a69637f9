/** A body is no longer kept once a further chunk follows this many bytes. */
const MAX_KEPT_BYTES = 1024 * 1024;

/** A position in the body. `read` is set once an attempt has asked for the chunk there; it gives nothing at the end. */
interface Position {
  read?: Promise<{ readonly chunk: Uint8Array; readonly next: Position } | undefined>;
}

/**
 * Keeps the body of a `Request` while it is sent, so that a retry can send it again. `Request.clone` would keep an
 * upload of any size, and reading the body first would hold back a slow stream.
 */
export class ReplayableBody {
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  readonly #signal: AbortSignal | undefined;
  #start: Position | undefined = {};
  #bytes = 0;
  #hasEnded = false;

  /** @param signal - the caller's */
  constructor(body: ReadableStream<Uint8Array>, signal: AbortSignal | undefined) {
    this.#reader = body.getReader();
    this.#signal = signal;
    this.#reader.closed.catch(() => (this.#start = undefined));
  }

  get canReplay(): boolean {
    return this.#start !== undefined;
  }

  /** Whether the whole body has been read and kept. */
  get isComplete(): boolean {
    return this.#hasEnded && this.canReplay;
  }

  /** Returns the body from its start. */
  open(): ReadableStream<Uint8Array> {
    if (this.#start === undefined) throw new TypeError('the request body failed, or is too large to send again');
    let position = this.#start;
    return new ReadableStream<Uint8Array>(
      {
        pull: async (controller) => {
          const read = await (position.read ??= this.#read());
          if (read === undefined) return controller.close();
          position = read.next;
          controller.enqueue(read.chunk);
        },
        cancel: async (reason) => {
          if (!this.canReplay || this.#signal?.aborted === true) await this.#reader.cancel(reason);
        },
      },
      { highWaterMark: 0 },
    );
  }

  async #read(): Promise<Awaited<Position['read']>> {
    const { done, value: chunk } = await this.#reader.read();
    this.#hasEnded = done;
    if (done) return undefined;
    if (this.#bytes >= MAX_KEPT_BYTES) this.#start = undefined;
    this.#bytes += chunk.length;
    return { chunk, next: {} };
  }
}
