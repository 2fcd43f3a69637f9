import { setTimeout as sleep } from 'node:timers/promises';
import type { Received } from './verdict.js';

/** The server no longer has the events that were asked for. The next stream begins after this revision. */
export interface Gap {
  readonly resumeAfter: number;
}

/** Opens one stream of the events after a revision. */
export type Source = (after: number) => AsyncIterable<Received | Gap>;

const PAUSE_MS = 50;

/**
 * Records everything from a source. When a stream ends or fails, resumes from the last revision, until the process
 * exits.
 */
export class Watch {
  readonly received: Received[] = [];
  /** How many streams have ended. */
  resumed = 0;
  /** The number of times the watch had to skip revisions. */
  gaps = 0;
  /** The revision up to which all events have been received or skipped. */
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
        // Kills break streams. A stream that never recovers shows up as missed events.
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

/** Parses newline-delimited JSON. Ignores a truncated last line. */
export async function* jsonLines<Value>(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Value> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const piece of stream) {
    const lines = (rest + decoder.decode(piece, { stream: true })).split('\n');
    rest = lines.pop()!;
    for (const line of lines) yield JSON.parse(line) as Value;
  }
}
