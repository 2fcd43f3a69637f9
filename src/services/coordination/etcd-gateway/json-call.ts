import type { Clock } from '../../../core/clock.ts';
import { encoder } from '../../../core/utf8.ts';
import { onAbort, soon } from '../../../core/waiting/index.ts';
import { SMALL_BYTES } from '../../../traffic/rpc/budget.ts';
import { BodyMessages, wholeBody } from '../../../traffic/rpc/http/bodies.ts';
import { buffersFullError, InputQuota, type MessageMemory } from '../../../traffic/rpc/memory.ts';
import { jsonParts, toJson } from './json.ts';
import { sizeOf, type EtcdResponse } from './responses.ts';
import type { WatchFeed } from './watch-feed.ts';

const HEADERS = { 'content-type': 'application/json' };

/** One request to the JSON gateway. It reserves gateway memory for a large request body or response. */
export class JsonCall {
  /**
   * The key under which this call's memory use is tracked. Memory is normally tracked per connection, but a fetch
   * `Request` does not expose its connection, so the call itself is used.
   */
  readonly connection = this;
  readonly #request: Request;
  readonly #memory: MessageMemory;
  readonly #clock: Clock;
  /** Aborts the response stream. Set once streaming has started. */
  #abortStream: ((reason: unknown) => void) | undefined;

  constructor(request: Request, memory: MessageMemory, clock: Clock) {
    this.#request = request;
    this.#memory = memory;
    this.#clock = clock;
  }

  /** Reads the body and calls `handle`. The body's memory stays reserved until there is a response. */
  async serve(maxBytes: number, handle: (body: Uint8Array) => Promise<Response>): Promise<Response> {
    const request = this.#request;
    const quota = new InputQuota(this.#memory, this, (error) => input.fail(error));
    const limits = { maxBytes, remedy: 'send less at once', quota };
    const input: BodyMessages = new BodyMessages(request.body, wholeBody(request, limits), limits);
    const unwatch = onAbort(request.signal, () => {
      input.fail(request.signal.reason);
      this.#release();
    });
    try {
      return await handle((await input.next())!);
    } finally {
      unwatch();
      quota.release();
      if (this.#abortStream === undefined) this.#release();
    }
  }

  /** Reserves memory for a response. Returns a promise if the caller must wait for it. */
  reserveMemory(bytes: number): Promise<void> | undefined {
    return this.#memory.sending.reserve(this, bytes);
  }

  /** Called when the client has stopped reading. Aborts the response to free its memory. */
  stalled(): void {
    this.#abortStream?.(buffersFullError('a client of the etcd gateway stopped reading a large answer'));
  }

  /**
   * Responds with JSON objects, each followed by `terminator`. A large response is encoded incrementally, as the client
   * reads it.
   */
  respond(objects: readonly object[], terminator = ''): Response {
    const { sending } = this.#memory;
    const bytes = sizeOf(objects);
    if (bytes <= SMALL_BYTES)
      return new Response(objects.map((object) => JSON.stringify(toJson(object)) + terminator).join(''), {
        headers: HEADERS,
      });
    if (!sending.mayExceed(this)) throw buffersFullError('the answer to a call that took effect was dropped');
    sending.take(this, bytes);
    return this.#stream(() => this.#chunks(objects, terminator));
  }

  /** Streams one JSON line per response. @param open - receives a signal that aborts when the client stops reading */
  respondEach(open: (signal: AbortSignal) => AsyncIterable<EtcdResponse>, feed: WatchFeed): Response {
    return this.#stream((signal) => this.#encodeLines(open(signal), feed, signal));
  }

  async *#chunks(objects: readonly object[], terminator: string): AsyncGenerator<Uint8Array, void> {
    let chunk = '';
    for (const object of objects) {
      for (const part of jsonParts('', object)) {
        chunk += part;
        if (chunk.length < SMALL_BYTES) continue;
        yield encoder.encode(chunk);
        this.#memory.sending.recordProgress(this, chunk.length);
        chunk = '';
        await new Promise<void>((resolve) => soon(this.#clock, resolve));
      }
      chunk += terminator;
    }
    yield encoder.encode(chunk);
  }

  /**
   * Encodes each response as one JSON line. A line is never split across chunks, because some clients parse every chunk
   * as a complete JSON object.
   */
  async *#encodeLines(
    responses: AsyncIterable<EtcdResponse>,
    feed: WatchFeed,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array, void> {
    for await (const response of responses) {
      const bytes = sizeOf(response);
      signal.throwIfAborted();
      if (bytes > SMALL_BYTES) await this.reserveMemory(bytes)?.then(() => feed.yieldTurn());
      signal.throwIfAborted();
      yield encodeLine(response);
      this.#release();
    }
  }

  #stream(open: (signal: AbortSignal) => AsyncGenerator<Uint8Array, void>): Response {
    const { signal } = this.#request;
    const aborter = new AbortController();
    const chunks = open(aborter.signal);
    let controller: ReadableStreamDefaultController<Uint8Array>;
    const end = (reason?: unknown): void => {
      unwatch();
      aborter.abort(reason);
      this.#release();
      void chunks.return().catch(() => {});
    };
    const reset = (reason: unknown): void => {
      controller.error(reason);
      end(reason);
    };
    const pull = async (): Promise<void> => {
      const next = await chunks.next();
      if (next.done !== true) return controller.enqueue(next.value);
      controller.close();
      end();
    };
    // Start the watch immediately, even if the response body is read later.
    const start = (streamController: typeof controller): Promise<void> | void => {
      controller = streamController;
      return signal.aborted ? reset(signal.reason) : pull().catch(reset);
    };
    const unwatch = onAbort(signal, () => reset(signal.reason));
    const body = new ReadableStream<Uint8Array>(
      { start, pull: () => pull().catch(reset), cancel: end },
      { highWaterMark: 0 },
    );
    this.#abortStream = reset;
    return new Response(body, { headers: HEADERS });
  }

  #release(): void {
    this.#memory.sending.release(this);
  }
}

function encodeLine(result: EtcdResponse): Uint8Array {
  return encoder.encode(`${JSON.stringify({ result: toJson(result) })}\n`);
}
