import type { Clock } from '../../../base/core/clock.js';
import { reasonOf } from '../../../base/core/reason.js';
import { waitAtMost, withLimit } from '../../../base/waiting/index.js';
import type { Verdict } from '../part.js';

/** Below the 500 ms status timeout. A slower read continues in the background, and the next request gets its result. */
const WAIT_MS = 400;
const READ_WITHIN_MS = 10_000;

/** After a slow read, the engine is not queried for this multiple of the read's duration. */
const REST = 4;

/** Counts older than this are left over from an earlier visit to the page, and are not shown. */
const MAX_AGE_MS = (REST + 2) * READ_WITHIN_MS;

const NOT_YET = 'it has not answered yet';

/** The maximum number of characters shown of a user-supplied string. */
const MAX_TEXT = 2000;

/** The state of the engine, in the status of jobs and of streams. */
export interface EngineView {
  readonly engine: string;
  /** Why there are no counts: reading them failed or has not finished yet. `null` if there are counts. */
  readonly problem: string | null;
  /** How long ago these counts were requested from the engine, in milliseconds. */
  readonly ageMs: number;
}

/** Describes how an {@link EngineReader} reads and summarises an engine's counts. */
interface Subject<Found> {
  /** The name of the counted items in messages, such as `jobs`. */
  readonly what: string;
  readonly engine: string;
  /** The placeholder data, shown while there are no counts. */
  readonly nothing: Found;
  readonly read: (signal: AbortSignal) => Promise<Found>;
  /** Returns one sentence per problem. */
  readonly warnings: (found: Found) => readonly string[];
  /** The verdict when there are no warnings. */
  readonly well: string;
}

/**
 * Reads an engine's counts on demand. Concurrent requests share one read, and a slow read is followed by a cooldown.
 */
export class Survey<Found> {
  readonly #subject: Subject<Found>;
  readonly #clock: Clock;
  #last: { readonly problem: string | null; readonly found: Found; readonly at: number } | undefined;
  #reading: Promise<void> | undefined;
  #restUntil = -Infinity;

  constructor(subject: Subject<Found>, clock: Clock) {
    this.#subject = subject;
    this.#clock = clock;
  }

  async look(): Promise<EngineView & Found> {
    if (this.#clock.now() >= this.#restUntil) {
      this.#reading ??= this.#read().finally(() => (this.#reading = undefined));
      await waitAtMost({ clock: this.#clock, timeoutMs: WAIT_MS }, this.#reading);
    }
    return this.#view();
  }

  verdict(): Verdict {
    const { what, engine, warnings, well } = this.#subject;
    const view = this.#view();
    if (view.problem === NOT_YET) return { level: 'warning', verdict: `The ${what} on ${engine} are being counted.` };
    if (view.problem !== null) return { level: 'down', verdict: `The ${what} on ${engine} cannot be read.` };
    const verdict = warnings(view).join(' ');
    return verdict === '' ? { level: 'well', verdict: well } : { level: 'warning', verdict };
  }

  endRest(): void {
    this.#restUntil = -Infinity;
  }

  #view(): EngineView & Found {
    const { engine, nothing } = this.#subject;
    const { problem, found, at } = this.#last ?? { problem: NOT_YET, found: nothing, at: -Infinity };
    const ageMs = Math.round(this.#clock.now() - at);
    return ageMs > MAX_AGE_MS
      ? { engine, ageMs: 0, problem: NOT_YET, ...nothing }
      : { engine, ageMs, problem, ...found };
  }

  async #read(): Promise<void> {
    const [{ engine, read, nothing }, clock] = [this.#subject, this.#clock];
    const at = clock.now();
    const limit = { clock, what: engine, timeoutMs: READ_WITHIN_MS, letsProcessEnd: true };
    try {
      this.#last = { problem: null, found: await withLimit(limit, read), at };
      const tookMs = clock.now() - at;
      if (tookMs > WAIT_MS) this.#restUntil = clock.now() + REST * tookMs;
    } catch (error) {
      this.#last = { problem: reasonOf(error), found: nothing, at };
    }
  }
}

/**
 * Formats a warning about queues or groups, such as `2 queues are paused.` Returns an empty array if `names` is empty.
 */
export function sentence(noun: string, names: readonly string[], ofOne: string, ofMany: string): string[] {
  if (names.length === 0) return [];
  return [names.length === 1 ? `The ${noun} ${names[0]} ${ofOne}.` : `${names.length} ${noun}s ${ofMany}.`];
}

/** Truncates a user-supplied string for display. */
export function cut(text = ''): string {
  return text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}…` : text;
}
