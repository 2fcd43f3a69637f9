import { ClosedError, type Clock } from '../../core/index.js';
import { deferred, Interruptible, withLimit } from '../../waiting/index.js';
import type { ServedStreams } from '../call-context.js';
import { sendEach } from '../streams/send-each.js';
import { toldOf, writeError } from './errors.js';
import { LineReader, LINES_TYPE, LineWriter } from './lines.js';

/** How often an answer has at least an empty line: proxies often give up after a minute of silence. */
const TOUCH_MS = 15_000;

/** The streams of a call over HTTP, as a server has them: the items of the client are lines of the request, its own are lines of the answer. */
export class HttpStreams implements ServedStreams {
  sent = 0;
  readonly #output: LineWriter;
  /** Resolves when the handler has begun to answer. */
  readonly #begun = deferred();
  readonly #input: LineReader;
  readonly #clock: Clock;
  readonly #sending = new Interruptible();

  constructor(body: Request['body'], maxItemBytes: number, clock: Clock) {
    this.#input = new LineReader(body, maxItemBytes);
    this.#clock = clock;
    this.#output = new LineWriter(clock, () => this.fail(new ClosedError('the stream, whose reader has left,')));
  }

  /**
   * The response with what the handler streams.
   *
   * @param answered - ends with the call
   * @throws what the call was refused with before it began to stream; later errors are the last line
   */
  async answer(answered: unknown, timeoutMs: number): Promise<Response> {
    const ended = Promise.resolve(answered);
    ended.then(() => this.#begun.resolve(), this.#begun.reject);
    await withLimit({ clock: this.#clock, timeoutMs, what: 'the call' }, () => this.#begun.promise);
    ended.then(
      () => this.#output.end({ end: this.sent }),
      (error: unknown) => writeError(toldOf(error), (body) => this.#output.end({ error: body })),
    );
    return new Response(this.#output.body, { headers: { 'content-type': LINES_TYPE } });
  }

  /** Nothing to do: the request is read when its items are. */
  accept(): void {}

  async sendAll(items: AsyncIterable<unknown> | Iterable<unknown>): Promise<void> {
    this.#begun.resolve();
    const stop = this.#touchRegularly();
    try {
      await sendEach(items, this.#sending, (item) => this.#send(item));
    } finally {
      stop();
    }
  }

  async #send(item: unknown): Promise<void> {
    await this.#sending.wait(() => this.#output.write({ result: item ?? null }));
    this.sent++;
  }

  #touchRegularly(): () => void {
    let cancel = (): void => {};
    const wait = (): void => {
      cancel = this.#clock.after(TOUCH_MS, () => {
        this.#output.touch();
        wait();
      });
    };
    wait();
    return () => cancel();
  }

  fail(reason: unknown): void {
    this.#sending.end(reason);
    this.#input.fail(reason);
  }

  [Symbol.asyncIterator](): AsyncIterator<unknown> {
    return this.#input[Symbol.asyncIterator]();
  }
}
