/** Buffers the single-use body of a `Request`, so that `balancedFetch` can send it again on a retry. */
import { tryOrUndefined } from '../../core/callback-results.ts';

/**
 * How much of a streamed body is buffered for retries. If more data follows, the buffer is dropped, and the request
 * cannot be retried.
 */
const MAX_STREAM_BYTES = 1024 * 1024;
/**
 * How much of a fixed-length body (a string, form or blob) is buffered for retries. A limit is needed because a blob
 * may be backed by a large file.
 */
const MAX_LOADED_BYTES = 64 * MAX_STREAM_BYTES;

/**
 * Takes over a request's body, or returns `undefined` if the body was created from a stream. To tell the two apart, it
 * copies the request in `no-cors` mode: the Fetch standard makes that throw for a streamed body, without consuming it.
 */
function takeUnlessStreamed(request: Request): ReadableStream<Uint8Array> | undefined {
  return tryOrUndefined(() => new Request(request, { method: 'POST', mode: 'no-cors' }).body!);
}

/** Whether `takeUnlessStreamed` works on this platform. Tested on first use. */
let detectsStreams: boolean | undefined;

/** Takes the body of a request if it has a fixed length, and the platform can detect that. */
function takeFixedBody(request: Request): ReadableStream<Uint8Array> | undefined {
  detectsStreams ??= !takeUnlessStreamed(
    new Request(request.url, { method: 'POST', body: new ReadableStream(), duplex: 'half' } as RequestInit),
  );
  return detectsStreams ? takeUnlessStreamed(request) : undefined;
}

/**
 * A node in the linked list of chunks. `read` is set once an attempt requests the chunk, and resolves with `undefined`
 * at the end of the body.
 */
interface ChunkNode {
  read?: Promise<{ readonly chunk: Uint8Array; readonly next: ChunkNode } | undefined>;
}

/**
 * Keeps the body of a `Request` while it is sent, so that a retry can send it again. `Request.clone` would keep an
 * upload of any size, and reading the body first would hold back a slow stream.
 */
export class ReplayableBody {
  readonly #request: Request;
  readonly #signal: AbortSignal | undefined;
  /** The first buffered chunk; `undefined` once the body is too large to replay, or has failed. */
  #firstChunk: ChunkNode | undefined = {};
  #wholeBody: Blob | undefined;
  #bytes = 0;
  #maxBytes = MAX_STREAM_BYTES;
  #reader!: ReadableStreamDefaultReader<Uint8Array>;
  #isComplete = false;
  #onComplete: (() => void) | undefined;
  #prepared: Promise<void> | undefined;

  /** @param signal - the caller's abort signal */
  constructor(request: Request, signal: AbortSignal | undefined) {
    this.#request = request;
    this.#signal = signal;
  }

  get canReplay(): boolean {
    return this.#firstChunk !== undefined;
  }

  /** Calls `listener` once the whole body has been read, when `canReplay` is final. Replaces the previous listener. */
  whenComplete(listener: () => void): void {
    if (this.#isComplete) listener();
    else this.#onComplete = listener;
  }

  /**
   * Takes over the request's body, and buffers it if it has a fixed length. Must be called before `open`. Until then
   * the `Request` is not consumed, so the caller can still send it elsewhere.
   */
  prepare(): Promise<void> {
    return (this.#prepared ??= this.#prepare());
  }

  async #prepare(): Promise<void> {
    const fixedBody = takeFixedBody(this.#request);
    this.#reader = (fixedBody ?? this.#request.body!).getReader();
    this.#reader.closed.catch(() => (this.#firstChunk = undefined));
    if (fixedBody === undefined) return;
    // Buffer the body, so that it is sent with `Content-Length`. Some servers treat a chunked body as empty.
    this.#maxBytes = MAX_LOADED_BYTES;
    const chunks: Uint8Array[] = [];
    for (let position = this.#firstChunk ?? {}; this.#bytes < MAX_LOADED_BYTES;) {
      const read = await (position.read = this.#read());
      if (read === undefined) {
        this.#wholeBody = new Blob(chunks as Uint8Array<ArrayBuffer>[]);
        this.#firstChunk = {}; // frees the chunks
        return;
      }
      chunks.push(read.chunk);
      position = read.next;
    }
  }

  /** Returns the body from its start. */
  open(): Blob | ReadableStream<Uint8Array> {
    if (this.#wholeBody !== undefined) return this.#wholeBody;
    if (this.#firstChunk === undefined) throw new TypeError('the request body failed, or is too large to send again');
    let position = this.#firstChunk;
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

  async #read(): Promise<Awaited<ChunkNode['read']>> {
    const { done, value: chunk } = await this.#reader.read();
    if (done) {
      this.#isComplete = true;
      this.#onComplete?.();
      return undefined;
    }
    if (this.#bytes >= this.#maxBytes) this.#firstChunk = undefined;
    this.#bytes += chunk.length;
    return { chunk, next: {} };
  }
}
