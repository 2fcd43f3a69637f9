import { tryOrUndefined } from '../../core/callback-results.ts';
import type { Clock } from '../../core/clock.ts';
import { encoder } from '../../core/utf8.ts';
import { onAbort } from '../../core/waiting/index.ts';
import type { EventLog, InspectedEvent } from './events.ts';

/** The limit on open streams. Each holds a connection, and only a few operators watch at a time. */
export const MAX_STREAMS = 32;

/**
 * How many events are buffered for a slow reader. At the limit the stream closes, and the reader reconnects with its
 * last event id.
 */
export const MAX_QUEUED = 256;

/** The keep-alive interval. Proxies close idle connections after a minute or less. */
const KEEP_ALIVE_MS = 15_000;

/** The open server-sent event streams (`text/event-stream`). */
export class EventStreams {
  readonly #log: EventLog;
  readonly #clock: Clock;
  /** The close function of each open stream. */
  readonly #open = new Set<() => void>();

  constructor(log: EventLog, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  /** Whether {@link MAX_STREAMS} has been reached. */
  get isFull(): boolean {
    return this.#open.size >= MAX_STREAMS;
  }

  /** Opens a stream that replays the events after `lastId`, and then delivers new events. */
  open(lastId: number, signal: AbortSignal): ReadableStream<Uint8Array> {
    let end = (): void => {};
    return new ReadableStream(
      {
        start: (controller) => {
          end = this.#write(controller, lastId, signal);
          if (signal.aborted) end();
        },
        cancel: () => end(),
      },
      { highWaterMark: MAX_QUEUED },
    );
  }

  /** Starts writing events to the stream. Returns a function that closes it. */
  #write(controller: ReadableStreamDefaultController<Uint8Array>, lastId: number, signal: AbortSignal): () => void {
    const write = (text: string): void => {
      controller.enqueue(encoder.encode(text));
      if (controller.desiredSize! <= 0) end();
    };
    const sendKeepAlive = (): void => {
      cancel = this.#clock.after(KEEP_ALIVE_MS, sendKeepAlive);
      write(':\n\n');
    };
    let cancel = (): void => {};
    const unsubscribe = this.#log.subscribe((event) => write(formatServerSentEvent(event)));
    const end = (): void => {
      if (!this.#open.delete(end)) return;
      cancel();
      unsubscribe();
      unwatch();
      close(controller);
    };
    const unwatch = onAbort(signal, end);
    this.#open.add(end);
    sendKeepAlive(); // write immediately, to flush the response headers
    for (const event of this.#log.after(lastId)) write(formatServerSentEvent(event));
    return end;
  }

  /** Closes all streams. */
  close(): void {
    for (const end of this.#open) end();
  }
}

function formatServerSentEvent(event: InspectedEvent): string {
  return `id: ${event.id}\ndata: ${JSON.stringify(event)}\n\n`;
}

/** Closes a stream, unless its reader has already cancelled it. */
function close(controller: ReadableStreamDefaultController): void {
  // `controller.close()` throws if the stream is already closed.
  tryOrUndefined(() => controller.close());
}
