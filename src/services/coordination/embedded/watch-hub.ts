import type { Clock } from '../../../base/core/clock.js';
import { OverloadedError } from '../../../base/core/errors.js';
import { Deadlines, onAbort } from '../../../base/waiting/index.js';
import type { LocalQueries } from '../../../replication/state/define.js';
import { RangeIndex } from './range-index.js';
import type { Change, KeyRange } from './read.js';
import type { storeState } from './state.js';

/** What a watch asks for. */
export interface WatchRequest extends KeyRange {
  /** Changes after this revision. */
  readonly after: number;
}

/** What came after a revision. */
export interface WatchAnswer {
  /** In order; `null` when the member has forgotten some of them, or never had what the watch has seen: list again. */
  readonly changes: readonly Change[] | null;
  /** All up to here is in the answer. */
  readonly revision: number;
}

interface Waiting extends KeyRange {
  /** When it is answered though nothing has changed. */
  readonly deadline: number;
  resolve: (answer: WatchAnswer) => void;
}

/** How long a watch without changes waits for an answer, in milliseconds. It asks again then, so that one whose client is gone ends. */
export const WATCH_MS = 30_000;

/** How many watches wait on one member. */
const MOST_WAITING = 100_000;

/** A watch that is further behind is told so, though there is nothing for it: it need not go through the same changes again. */
const PROGRESS_REVISIONS = 500;

/**
 * Answers watches of a member: at once when something has changed, otherwise with the next change. Keeps nothing between two questions of
 * a watch, which says itself how far it is.
 */
export class WatchHub {
  readonly #local: LocalQueries<typeof storeState>;
  readonly #clock: Clock;
  readonly #deadlines: Deadlines<Waiting>;
  readonly #waiting = new RangeIndex<Waiting>();
  /** All that wait know what has changed up to this revision. */
  #revision = 0;

  constructor(local: LocalQueries<typeof storeState>, clock: Clock) {
    this.#local = local;
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#waiting.size,
      isOpen: (waiting) => this.#waiting.has(waiting),
      expire: (waiting) => waiting.resolve({ changes: [], revision: this.#revision }),
    });
  }

  /** How many watches wait for a change. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /** Resolves with the changes of a range after a revision, as soon as there are some. */
  async changes({ after, ...range }: WatchRequest, signal?: AbortSignal): Promise<WatchAnswer> {
    signal?.throwIfAborted();
    this.applied(); // a member that is stopping still applies commands, and does not say so
    const { revision } = this.#local.head();
    const changes = after > revision ? null : this.#local.changesAfter(after, range);
    if (changes === null || changes.length > 0 || revision - after > PROGRESS_REVISIONS) return { changes, revision };
    if (this.#waiting.size === MOST_WAITING)
      throw new OverloadedError('the number of watches on a member', MOST_WAITING);
    this.#revision = revision;
    return new Promise((resolve, reject) => {
      const waiting: Waiting = { ...range, deadline: this.#clock.now() + WATCH_MS, resolve };
      const end = (): void => this.#waiting.delete(waiting);
      this.#waiting.add(waiting);
      const unwatch = signal && onAbort(signal, () => (end(), reject(signal.reason)));
      waiting.resolve = (answer) => (end(), unwatch?.(), resolve(answer));
      this.#deadlines.add(waiting, waiting.deadline);
    });
  }

  /** To be called each time that the member has applied something. */
  applied(): void {
    if (this.#waiting.size === 0) return;
    const { revision } = this.#local.head();
    if (revision === this.#revision) return;
    const changes = this.#local.changesAfter(this.#revision);
    this.#revision = revision;
    if (changes === null) return this.#answerAll({ changes, revision }); // a snapshot has come in their place
    for (const [waiting, own] of this.#waiting.share(changes)) waiting.resolve({ changes: own, revision });
  }

  /** Answers all that wait, so that they ask again: another member may have to answer them. */
  release(): void {
    this.#answerAll({ changes: [], revision: this.#revision });
  }

  #answerAll(answer: WatchAnswer): void {
    for (const waiting of this.#waiting.all()) waiting.resolve(answer);
  }

  close(): void {
    this.release();
    this.#deadlines.close();
  }
}
