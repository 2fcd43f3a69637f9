import { isQuorateError, OverloadedError, TimeoutError } from '../../base/core/errors.js';
import { Batch, checkSignal, deferred, waitAtMost, type Deferred } from '../../base/waiting/index.js';
import { MAX_BATCH, type NewJob } from './engine.js';
import type { Link } from './link.js';
import { weightOf } from './values.js';

/** How many batches may wait in a process. */
const MAX_WAITING_BATCHES = 100;

interface Request {
  /** They may still be being checked, but have their place in the order. */
  readonly jobs: readonly NewJob[];
  readonly weight: number;
  readonly checked: Promise<unknown>;
  readonly result: Deferred<readonly boolean[]>;
  isGivenUp: boolean;
}

/** The share of a batch that a job takes, with its children. */
export function weightOfJob({ input, meta, children }: NewJob): number {
  return (children?.jobs ?? []).reduce((sum, child) => sum + weightOfJob(child), weightOf(input, meta));
}

/** Sends the jobs of all callers in the order of their calls, many in one request. */
export class Adder {
  readonly #link: Link;
  readonly #batch: Batch<Request>;
  #waiting = 0;
  #last: Promise<void> = Promise.resolve();

  constructor(link: Link) {
    this.#link = link;
    const joining = { clock: link.clock, weightOf: ({ weight }: Request) => weight };
    this.#batch = new Batch(MAX_BATCH, (requests) => this.#sendChecked(requests), joining);
  }

  /**
   * Adds all of some jobs or none, and says of each whether it is new.
   *
   * @param checked - rejects if they must not be added
   * @throws OverloadedError, TimeoutError, ClosedError; the reason of the signal; QuorateError with code `queue-full`
   */
  async add(jobs: readonly NewJob[], checked: Promise<unknown>, signal?: AbortSignal): Promise<readonly boolean[]> {
    const { clock, timeoutMs, engine } = this.#link;
    checked.catch(() => {}); // the caller gets it in turn
    checkSignal(signal);
    if (this.#waiting >= MAX_WAITING_BATCHES * MAX_BATCH)
      throw new OverloadedError('the jobs that wait to be sent', MAX_WAITING_BATCHES * MAX_BATCH);
    const weight = jobs.reduce((sum, job) => sum + weightOfJob(job), 0);
    const request = { jobs, weight, checked, result: deferred<readonly boolean[]>(), isGivenUp: false };
    this.#waiting += weight;
    this.#last = this.#batch.add(request);
    try {
      // The batch has the same limit, and names the last error.
      const added = await waitAtMost({ clock, signal, timeoutMs: timeoutMs * 1.1 }, request.result.promise);
      if (added === undefined) throw new TimeoutError(engine.name, timeoutMs);
      return added;
    } finally {
      request.isGivenUp = true;
    }
  }

  /** Resolves when all that was added so far has its answer. */
  flushed(): Promise<void> {
    return this.#last;
  }

  async #sendChecked(requests: readonly Request[]): Promise<void> {
    const valid: Request[] = [];
    for (const request of requests) {
      this.#waiting -= request.weight;
      await request.checked.then(() => request.isGivenUp || valid.push(request), request.result.reject);
    }
    if (valid.length > 0) await this.#send(valid);
  }

  async #send(requests: readonly Request[]): Promise<void> {
    const jobs = requests.flatMap((request) => request.jobs);
    try {
      const added = await this.#link.call(undefined, (signal) => this.#link.engine.add(jobs, { signal }));
      let at = 0;
      for (const { jobs, result } of requests) result.resolve(added.slice(at, (at += jobs.length)));
    } catch (error) {
      if (requests.length > 1 && isQuorateError(error, 'queue-full') && error.outcome === 'failed') {
        // One caller's full queue must not refuse the others.
        await this.#send(requests.slice(0, requests.length >> 1));
        await this.#send(requests.slice(requests.length >> 1));
      } else for (const { result } of requests) result.reject(error);
    }
  }
}
