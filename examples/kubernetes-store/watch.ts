import { setTimeout as sleep } from 'node:timers/promises';
import type { WatchItem } from './verdict.ts';

/** The server no longer has the events that were asked for. The next stream begins after this revision. */
export interface Gap {
  readonly resumeAfter: number;
}

/** Opens one stream of the events after a revision. */
export type WatchSource = (after: number) => AsyncIterable<WatchItem | Gap>;

const RETRY_MS = 50;

/**
 * Records everything from a source. When a stream ends or fails, resumes from the last revision, until the process
 * exits.
 */
export class Watch {
  readonly received: WatchItem[] = [];
  /** How many streams have ended. */
  resumed = 0;
  /** The number of times the watch had to skip revisions. */
  gaps = 0;
  /** The revision up to which all events have been received or skipped. */
  revision: number;

  constructor(source: WatchSource, after: number) {
    this.revision = after;
    void this.#follow(source);
  }

  async #follow(source: WatchSource): Promise<never> {
    for (; ; this.resumed++, await sleep(RETRY_MS, undefined, { ref: false })) {
      try {
        for await (const item of source(this.revision)) this.#record(item);
      } catch {
        // Kills break streams. A stream that never recovers shows up as missed events.
      }
    }
  }

  #record(item: WatchItem | Gap): void {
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
  for await (const chunk of stream) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop()!;
    for (const line of lines) yield JSON.parse(line) as Value;
  }
}
