import type { Clock } from '../../../core/clock.ts';
import { OverloadedError } from '../../../core/errors.ts';
import { Deadlines, onAbort } from '../../../core/waiting/index.ts';
import type { LocalQueries } from '../../../replication/state/define.ts';
import { RangeIndex } from './range-index.ts';
import type { Change, KeyRange } from './read.ts';
import type { storeState } from './state.ts';

/** A long-poll request for the changes in a key range. */
export interface WatchRequest extends KeyRange {
  /** Only changes after this revision are returned. */
  readonly after: number;
}

/** The response to a {@link WatchRequest}. */
export interface WatchAnswer {
  /**
   * The changes, in order. `null` means that the client must resync: some were compacted, or the watch is ahead of the
   * member.
   */
  readonly changes: readonly Change[] | null;
  /** The response is complete up to this revision. */
  readonly revision: number;
}

interface PendingWatch extends KeyRange {
  /** When to respond even if nothing has changed. */
  readonly deadline: number;
  resolve: (answer: WatchAnswer) => void;
}

/**
 * How long a watch request waits for a change before it gets an empty response, in milliseconds. A live client then
 * polls again, while the watch of a dead client is cleaned up.
 */
export const WATCH_MS = 30_000;

/** The maximum number of pending watches per member. */
const MAX_PENDING = 100_000;

/**
 * If a watch has no changes but is more than this many revisions behind, it gets an empty response at once. That
 * advances its revision, so that the same history is not scanned again.
 */
const PROGRESS_REVISIONS = 500;

/**
 * Serves long-poll watches on a member: responds immediately if there are changes, and otherwise on the next change. It
 * keeps no state between polls, since each request carries its revision.
 */
export class WatchHub {
  readonly #local: LocalQueries<typeof storeState>;
  readonly #clock: Clock;
  readonly #deadlines: Deadlines<PendingWatch>;
  readonly #waiting = new RangeIndex<PendingWatch>();
  /** All pending watches are up to date as of this revision. */
  #revision = 0;

  constructor(local: LocalQueries<typeof storeState>, clock: Clock) {
    this.#local = local;
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#waiting.size,
      isOpen: (watch) => this.#waiting.has(watch),
      expire: (watch) => watch.resolve({ changes: [], revision: this.#revision }),
    });
  }

  /** How many watches wait for a change. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /** Resolves with the changes of a range after a revision, as soon as there are some. */
  async changes({ after, ...range }: WatchRequest, signal?: AbortSignal): Promise<WatchAnswer> {
    signal?.throwIfAborted();
    // Catch up explicitly, because a stopping member still applies commands but no longer calls onApplied.
    this.onApplied();
    const { revision } = this.#local.head();
    const changes = after > revision ? null : this.#local.changesAfter(after, range);
    if (changes === null || changes.length > 0 || revision - after > PROGRESS_REVISIONS) return { changes, revision };
    if (this.#waiting.size === MAX_PENDING) throw new OverloadedError('the number of watches on a member', MAX_PENDING);
    this.#revision = revision;
    return new Promise((resolve, reject) => {
      const watch: PendingWatch = { ...range, deadline: this.#clock.now() + WATCH_MS, resolve };
      const remove = (): void => this.#waiting.delete(watch);
      this.#waiting.add(watch);
      const unwatch = signal && onAbort(signal, () => (remove(), reject(signal.reason)));
      watch.resolve = (answer) => (remove(), unwatch?.(), resolve(answer));
      this.#deadlines.add(watch, watch.deadline);
    });
  }

  /** Notifies pending watches. Call it each time the member has applied log entries. */
  onApplied(): void {
    if (this.#waiting.size === 0) return;
    const { revision } = this.#local.head();
    if (revision === this.#revision) return;
    const changes = this.#local.changesAfter(this.#revision);
    this.#revision = revision;
    if (changes === null) return this.#answerAll({ changes, revision }); // a snapshot has replaced the history
    for (const [watch, matches] of this.#waiting.matchChanges(changes)) watch.resolve({ changes: matches, revision });
  }

  /** Sends all pending watches an empty response, so that they poll again, possibly on another member. */
  releaseAll(): void {
    this.#answerAll({ changes: [], revision: this.#revision });
  }

  #answerAll(answer: WatchAnswer): void {
    for (const watch of this.#waiting.all()) watch.resolve(answer);
  }

  close(): void {
    this.releaseAll();
    this.#deadlines.close();
  }
}
