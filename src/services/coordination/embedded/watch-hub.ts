import type { Clock } from '../../../base/core/clock.js';
import { OverloadedError } from '../../../base/core/errors.js';
import { Deadlines, onAbort } from '../../../base/waiting/index.js';
import type { LocalQueries } from '../../../replication/state/define.js';
import { isIn, type Change, type KeyRange } from './read.js';
import { afterPrefix } from './rows.js';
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
  /** By the text with which all keys of the range begin; the others under the empty one. */
  readonly #waiting = new Map<string, Set<Waiting>>();
  /** How long those texts are. */
  readonly #lengths = new Map<number, number>();
  #count = 0;
  /** All that wait know what has changed up to this revision. */
  #revision = 0;

  constructor(local: LocalQueries<typeof storeState>, clock: Clock) {
    this.#local = local;
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#count,
      isOpen: (waiting) => this.#waiting.get(commonBegin(waiting))?.has(waiting) === true,
      expire: (waiting) => waiting.resolve({ changes: [], revision: this.#revision }),
    });
  }

  /** How many watches wait for a change. */
  get waiting(): number {
    return this.#count;
  }

  /** Resolves with the changes of a range after a revision, as soon as there are some. */
  async changes({ after, ...range }: WatchRequest, signal?: AbortSignal): Promise<WatchAnswer> {
    signal?.throwIfAborted();
    this.applied(); // a member that is stopping still applies commands, and does not say so
    const { revision } = this.#local.head();
    const changes = after > revision ? null : this.#local.changesAfter(after, range);
    if (changes === null || changes.length > 0 || revision - after > PROGRESS_REVISIONS) return { changes, revision };
    if (this.#count === MOST_WAITING) throw new OverloadedError('the watches of a member', MOST_WAITING);
    this.#revision = revision;
    return new Promise((resolve, reject) => {
      const waiting: Waiting = { ...range, deadline: this.#clock.now() + WATCH_MS, resolve };
      const end = this.#add(waiting);
      const unwatch = signal && onAbort(signal, () => (end(), reject(signal.reason)));
      waiting.resolve = (answer) => (end(), unwatch?.(), resolve(answer));
      this.#deadlines.add(waiting, waiting.deadline);
    });
  }

  #add(waiting: Waiting): () => void {
    const begin = commonBegin(waiting);
    const group = this.#waiting.get(begin) ?? new Set();
    if (group.size === 0) this.#waiting.set(begin, group);
    if (group.size === 0) this.#lengths.set(begin.length, (this.#lengths.get(begin.length) ?? 0) + 1);
    group.add(waiting);
    this.#count++;
    return () => {
      if (!group.delete(waiting)) return;
      this.#count--;
      if (group.size > 0) return;
      this.#waiting.delete(begin);
      const left = this.#lengths.get(begin.length)! - 1;
      if (left === 0) this.#lengths.delete(begin.length);
      else this.#lengths.set(begin.length, left);
    };
  }

  /** To be called each time that the member has applied something. */
  applied(): void {
    if (this.#count === 0) return;
    const { revision } = this.#local.head();
    if (revision === this.#revision) return;
    const changes = this.#local.changesAfter(this.#revision);
    this.#revision = revision;
    if (changes === null) return this.#answerAll({ changes, revision }); // a snapshot has come in their place
    const found = new Map<Waiting, Change[]>();
    for (const change of changes) {
      for (const waiting of this.#waitingFor(change[0])) {
        const own = found.get(waiting);
        if (own === undefined) found.set(waiting, [change]);
        else own.push(change);
      }
    }
    for (const [waiting, own] of found) waiting.resolve({ changes: own, revision });
  }

  *#waitingFor(key: string): Generator<Waiting> {
    for (const length of this.#lengths.keys()) {
      if (length > key.length) continue;
      for (const waiting of this.#waiting.get(key.slice(0, length)) ?? []) if (isIn(waiting, key)) yield waiting;
    }
  }

  /** Answers all that wait, so that they ask again: another member may have to answer them. */
  release(): void {
    this.#answerAll({ changes: [], revision: this.#revision });
  }

  #answerAll(answer: WatchAnswer): void {
    for (const group of [...this.#waiting.values()]) for (const waiting of [...group]) waiting.resolve(answer);
  }

  close(): void {
    this.release();
    this.#deadlines.close();
  }
}

/** What all keys of a range begin with. */
function commonBegin({ from, to }: KeyRange): string {
  const end = afterPrefix(from);
  return end === undefined || (to !== undefined && to <= end) ? from : '';
}
