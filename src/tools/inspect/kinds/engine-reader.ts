/**
 * Reads and caches the counts of a job, stream or transaction engine for the status page, so that viewing the page
 * cannot overload a slow engine. Also derives a verdict from the counts: a health level and a short summary.
 */
import type { Clock } from '../../../core/clock.ts';
import { reasonOf } from '../../../core/reason.ts';
import { waitAtMost, withTimeout } from '../../../core/waiting/index.ts';
import type { Verdict } from '../part.ts';

/**
 * How long `status()` waits for a read. It is below the API's 500 ms status timeout. A slower read continues in the
 * background, and the next request gets its result.
 */
const WAIT_MS = 400;
const READ_TIMEOUT_MS = 10_000;

/** After a slow read, the engine is not queried for this multiple of the read's duration. */
const COOLDOWN_FACTOR = 4;

/**
 * The maximum age of cached counts. Counts are refreshed only while someone views the page, so older ones are stale and
 * are not shown.
 */
const MAX_AGE_MS = (COOLDOWN_FACTOR + 2) * READ_TIMEOUT_MS;

const NO_ANSWER_YET = 'it has not answered yet';

/** The maximum number of characters shown of a user-supplied string. */
const MAX_TEXT_LENGTH = 2000;

/** The state of the engine, in the status of jobs and of streams. */
export interface EngineView {
  readonly engine: string;
  /** Why there are no counts: reading them failed or has not finished yet. `null` if there are counts. */
  readonly problem: string | null;
  /** How long ago these counts were requested from the engine, in milliseconds. */
  readonly ageMs: number;
}

/** Describes how an {@link EngineReader} reads and summarises an engine's counts. */
interface ReaderOptions<Data> {
  /** The name of the counted items in messages, such as `jobs`. */
  readonly label: string;
  readonly engine: string;
  /** The placeholder data, shown while there are no counts. */
  readonly empty: Data;
  readonly read: (signal: AbortSignal) => Promise<Data>;
  /** Returns one sentence per problem. */
  readonly warnings: (data: Data) => readonly string[];
  /** The verdict when there are no warnings. */
  readonly healthyVerdict: string;
}

/**
 * Reads an engine's counts on demand. Concurrent requests share one read, and a slow read is followed by a cooldown.
 */
export class EngineReader<Data> {
  readonly #options: ReaderOptions<Data>;
  readonly #clock: Clock;
  #lastRead: { readonly problem: string | null; readonly data: Data; readonly at: number } | undefined;
  #pendingRead: Promise<void> | undefined;
  #cooldownUntil = -Infinity;

  constructor(options: ReaderOptions<Data>, clock: Clock) {
    this.#options = options;
    this.#clock = clock;
  }

  async status(): Promise<EngineView & Data> {
    if (this.#clock.now() >= this.#cooldownUntil) {
      this.#pendingRead ??= this.#read().finally(() => (this.#pendingRead = undefined));
      await waitAtMost({ clock: this.#clock, timeoutMs: WAIT_MS }, this.#pendingRead);
    }
    return this.#view();
  }

  verdict(): Verdict {
    const { label, engine, warnings, healthyVerdict } = this.#options;
    const view = this.#view();
    if (view.problem === NO_ANSWER_YET)
      return { level: 'warning', verdict: `The ${label} on ${engine} are being counted.` };
    if (view.problem !== null) return { level: 'down', verdict: `The ${label} on ${engine} cannot be read.` };
    const verdict = warnings(view).join(' ');
    return verdict === '' ? { level: 'well', verdict: healthyVerdict } : { level: 'warning', verdict };
  }

  endCooldown(): void {
    this.#cooldownUntil = -Infinity;
  }

  #view(): EngineView & Data {
    const { engine, empty } = this.#options;
    const { problem, data, at } = this.#lastRead ?? { problem: NO_ANSWER_YET, data: empty, at: -Infinity };
    const ageMs = Math.round(this.#clock.now() - at);
    return ageMs > MAX_AGE_MS
      ? { engine, ageMs: 0, problem: NO_ANSWER_YET, ...empty }
      : { engine, ageMs, problem, ...data };
  }

  async #read(): Promise<void> {
    const [{ engine, read, empty }, clock] = [this.#options, this.#clock];
    const at = clock.now();
    const timeoutOptions = { clock, what: engine, timeoutMs: READ_TIMEOUT_MS, letsProcessExit: true };
    try {
      this.#lastRead = { problem: null, data: await withTimeout(timeoutOptions, read), at };
      const tookMs = clock.now() - at;
      if (tookMs > WAIT_MS) this.#cooldownUntil = clock.now() + COOLDOWN_FACTOR * tookMs;
    } catch (error) {
      this.#lastRead = { problem: reasonOf(error), data: empty, at };
    }
  }
}

/**
 * Formats a warning about queues or groups, such as `2 queues are paused.` Returns an empty array if `names` is empty.
 */
export function formatWarning(noun: string, names: readonly string[], singular: string, plural: string): string[] {
  if (names.length === 0) return [];
  return [names.length === 1 ? `The ${noun} ${names[0]} ${singular}.` : `${names.length} ${noun}s ${plural}.`];
}

/** Truncates a user-supplied string for display. */
export function truncate(text = '', maxLength = MAX_TEXT_LENGTH): string {
  return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
}
