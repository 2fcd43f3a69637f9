import { isTemporary } from '../../base/core/error-meaning.js';
import { OverloadedError, QuorateError } from '../../base/core/errors.js';
import { deferred, WakeablePause, withAnySignal, withLimit, onAbort, type Deferred } from '../../base/waiting/index.js';
import { MAX_BATCH, type StoredJob } from './engine.js';
import type { Link } from './link.js';
import { decode, failedError, type Outcome } from './values.js';

const MAX_WAITERS = 10_000;

/** Waits for the ends of jobs of one queue, by one loop for all callers. */
export class Results {
  readonly #link: Link;
  readonly #queue: string;
  /** The id of the job that each waits for. */
  readonly #waiters = new Map<Deferred<StoredJob | null>, string>();
  readonly #pause: WakeablePause;
  #isLooking = false;

  constructor(link: Link, queue: string) {
    this.#link = link;
    this.#queue = queue;
    this.#pause = new WakeablePause(link.clock);
  }

  /** @throws QuorateError with code `job-failed` or `not-found`; TimeoutError, OverloadedError, ClosedError; the reason of the signal */
  async of(id: string, timeoutMs: number, given: AbortSignal | undefined): Promise<unknown> {
    const { clock, closed } = this.#link;
    if (this.#waiters.size >= MAX_WAITERS) throw new OverloadedError('the callers that wait for results', MAX_WAITERS);
    const job = await withAnySignal([given, closed], (either) =>
      withLimit({ clock, timeoutMs, signal: either, what: `the job ${id}` }, (signal) => this.#end(id, signal)),
    );
    if (job === null) {
      const message = `the queue ${this.#queue} has no job ${id}; it was never added, or has been removed`;
      throw new QuorateError('not-found', message);
    }
    const { result, error } = (decode(job.outcome) ?? {}) as Outcome;
    if (job.state === 'dead' || error !== undefined) throw failedError(id, error);
    return result;
  }

  #end(id: string, signal: AbortSignal): Promise<StoredJob | null> {
    const waiter = deferred<StoredJob | null>();
    this.#waiters.set(waiter, id);
    onAbort(signal, () => this.#waiters.delete(waiter));
    if (this.#isLooking) this.#pause.wake();
    else void this.#look();
    return waiter.promise;
  }

  async #look(): Promise<void> {
    const { engine, pollMs, closed } = this.#link;
    this.#isLooking = true;
    const unwatch = engine.watch(this.#queue, 'finished', () => this.#pause.wake());
    while (this.#waiters.size > 0) {
      const waiters = [...this.#waiters];
      for (let at = 0; at < waiters.length; at += MAX_BATCH) await this.#answer(waiters.slice(at, at + MAX_BATCH));
      await this.#pause.wait(pollMs, closed); // also for the next caller, who then needs no new watch
    }
    unwatch();
    this.#isLooking = false;
  }

  async #answer(waiters: readonly [Deferred<StoredJob | null>, string][]): Promise<void> {
    const [link, queue] = [this.#link, this.#queue];
    const ids = [...new Set(waiters.map(([, id]) => id))];
    try {
      const states = await link.call(undefined, (signal) => link.engine.states(queue, ids, { signal }));
      const ended = ids.filter((_, at) => states[at] !== 'waiting' && states[at] !== 'running');
      const read = async (id: string) =>
        [id, await link.call(undefined, (signal) => link.engine.get(queue, id, { signal }))] as const;
      const jobs = new Map(await Promise.all(ended.map(read)));
      for (const [waiter, id] of waiters) {
        const job = jobs.get(id);
        if (job === undefined || job?.state === 'waiting' || job?.state === 'running') continue;
        if (this.#waiters.delete(waiter)) waiter.resolve(job);
      }
    } catch (error) {
      if (isTemporary(error)) return; // each caller has a limit of its own
      for (const [waiter] of waiters) if (this.#waiters.delete(waiter)) waiter.reject(error);
    }
  }
}
