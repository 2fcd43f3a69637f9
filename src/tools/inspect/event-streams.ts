import type { Clock } from '../../base/core/clock.js';
import { unlessThrown } from '../../base/core/returned.js';
import { encoder } from '../../base/core/utf8.js';
import { onAbort } from '../../base/waiting/index.js';
import type { EventLog, InspectedEvent } from './events.js';

/** Browsers and people are few; each stream holds a connection. */
export const MAX_STREAMS = 32;

/** How many events wait for a reader that is slow. Then its stream ends, and it comes back with the last id that it has. */
export const MAX_QUEUED = 256;

/** Proxies close connections on which nothing is said for a minute or less. */
const SIGN_OF_LIFE_MS = 15_000;

/** Event streams (`text/event-stream`) that are being read. */
export class EventStreams {
  readonly #log: EventLog;
  readonly #clock: Clock;
  /** By what ends them. */
  readonly #open = new Set<() => void>();

  constructor(log: EventLog, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  /** Whether there are as many as there may be. */
  get isFull(): boolean {
    return this.#open.size >= MAX_STREAMS;
  }

  /** A stream with what came after an event, and all that comes from now on. */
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

  /** Returns what ends the stream. */
  #write(controller: ReadableStreamDefaultController<Uint8Array>, lastId: number, signal: AbortSignal): () => void {
    const write = (text: string): void => {
      controller.enqueue(encoder.encode(text));
      if (controller.desiredSize! <= 0) end();
    };
    const live = (): void => {
      cancel = this.#clock.after(SIGN_OF_LIFE_MS, live);
      write(':\n\n');
    };
    let cancel = (): void => {};
    const unfollow = this.#log.follow((event) => write(textOf(event)));
    const end = (): void => {
      if (!this.#open.delete(end)) return;
      cancel();
      unfollow();
      unwatch();
      close(controller);
    };
    const unwatch = onAbort(signal, end);
    this.#open.add(end);
    live(); // at once, so that the reader gets the head of the answer
    for (const event of this.#log.after(lastId)) write(textOf(event));
    return end;
  }

  /** Ends all. */
  close(): void {
    for (const end of this.#open) end();
  }
}

function textOf(event: InspectedEvent): string {
  return `id: ${event.id}\ndata: ${JSON.stringify(event)}\n\n`;
}

/** A stream that its reader has cancelled is closed already. */
function close(controller: ReadableStreamDefaultController): void {
  // It throws if the stream is closed already.
  unlessThrown(() => controller.close());
}
