import { setTimeout as sleep } from 'node:timers/promises';
import type { Received } from './verdict.js';

/** The server no longer has the events that were asked for. The next stream begins after this revision. */
export interface Gap {
  readonly resumeAfter: number;
}

/** Opens one stream of the events after a revision. */
export type Source = (after: number) => AsyncIterable<Received | Gap>;

const PAUSE_MS = 50;

/** Keeps all that a source sends. When a stream ends or breaks, it opens the next one where that one stopped, until the process ends. */
export class Watch {
  readonly received: Received[] = [];
  /** How many streams have ended. */
  resumed = 0;
  /** How often it could not go on where it was. */
  gaps = 0;
  /** The revision up to which it has all that it will get. */
  revision: number;

  constructor(source: Source, after: number) {
    this.revision = after;
    void this.#follow(source);
  }

  async #follow(source: Source): Promise<never> {
    for (; ; this.resumed++, await sleep(PAUSE_MS, undefined, { ref: false })) {
      try {
        for await (const item of source(this.revision)) this.#take(item);
      } catch {
        // A kill breaks streams. One that never comes back shows as missed events.
      }
    }
  }

  #take(item: Received | Gap): void {
    if ('resumeAfter' in item) {
      this.gaps++;
      this.revision = item.resumeAfter;
    } else {
      this.received.push(item);
      this.revision = Math.max(this.revision, 'bookmark' in item ? item.bookmark : item.revision);
    }
  }
}

/** The objects of a stream with one on each line. A last line that was cut off is left out. */
export async function* jsonLines<Value>(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Value> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const piece of stream) {
    const lines = (rest + decoder.decode(piece, { stream: true })).split('\n');
    rest = lines.pop()!;
    for (const line of lines) yield JSON.parse(line) as Value;
  }
}
