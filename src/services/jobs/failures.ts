import { CANCELLED_OUTCOME, MAX_BATCH, type JobEngine } from './engine.ts';

/** The maximum number of pages that one `count` call reads. The next call continues from there. */
const MAX_PAGES = 10;

/**
 * How far back each scan rereads the previous one, in milliseconds. Transactions can commit out of order, so a job may
 * become visible after jobs that finished later.
 */
const OVERLAP_MS = 5000;

/**
 * Counts the dead jobs of a queue that were not cancelled. Engines list failed and cancelled jobs together, so the
 * counter scans the list incrementally.
 */
export class FailureCounter {
  readonly #engine: JobEngine;
  readonly #queue: string;
  readonly #failedIds = new Set<string>();
  /** The unread ranges of the list, newest last. Each runs from the cursor `after` back to the time `since`. */
  readonly #unreadRanges: { readonly after: string; readonly since: number }[] = [];
  #newestFinishedAt = -Infinity;
  #hasCancelled = false;

  constructor(engine: JobEngine, queue: string) {
    this.#engine = engine;
    this.#queue = queue;
  }

  /**
   * Returns the number of failed jobs, capped at 1,000. Returns `undefined` if no cancelled job has been seen, so there
   * is nothing to exclude from the dead count.
   */
  async count(signal: AbortSignal): Promise<number | undefined> {
    const failed = this.#failedIds;
    const ids = [...failed].slice(0, MAX_BATCH);
    const states = ids.length === 0 ? [] : await this.#engine.states(this.#queue, ids, { signal });
    for (const [index, id] of ids.entries()) if (states[index] !== 'dead') failed.delete(id);
    for (let page = 0; page < MAX_PAGES && failed.size < MAX_BATCH; page++) {
      const range =
        page === 0 ? { after: null, since: this.#newestFinishedAt - OVERLAP_MS } : this.#unreadRanges.at(-1);
      if (range === undefined) break;
      await this.#read(range.after, range.since, signal);
    }
    return this.#hasCancelled ? Math.min(failed.size, MAX_BATCH) : undefined;
  }

  async #read(after: string | null, since: number, signal: AbortSignal): Promise<void> {
    const limit = after === null ? 100 : MAX_BATCH;
    const { jobs, next } = await this.#engine.list(this.#queue, { state: 'dead', after, limit }, { signal });
    const previousNewest = this.#newestFinishedAt;
    for (const { id, outcome, finishedAt } of jobs) {
      this.#newestFinishedAt = Math.max(this.#newestFinishedAt, finishedAt!);
      this.#hasCancelled ||= outcome === CANCELLED_OUTCOME;
      if (outcome === CANCELLED_OUTCOME) this.#failedIds.delete(id);
      else this.#failedIds.add(id);
    }
    if (after !== null) this.#unreadRanges.pop();
    else if (this.#newestFinishedAt === previousNewest) return;
    if (next !== null && (jobs.at(-1)?.finishedAt ?? since) >= since) this.#unreadRanges.push({ after: next, since });
  }
}
