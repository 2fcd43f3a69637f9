import { isQuorateError, OverloadedError, TimeoutError } from '../../base/core/errors.js';
import { Batch, checkSignal, deferred, waitAtMost, type Deferred } from '../../base/waiting/index.js';
import { MAX_BATCH, type NewJob } from './engine.js';
import { withUnknownOutcome, type Link } from './link.js';
import { weightOf } from './values.js';

/** How many batches may wait in a process. */
const MAX_WAITING_BATCHES = 100;

interface Request {
  /** They may still be being checked, but have their place in the order. */
  readonly jobs: readonly NewJob[];
  readonly weight: number;
  /** Resolves when they have passed their check, or the caller has left. */
  readonly ready: Deferred;
  readonly result: Deferred<readonly boolean[]>;
  isSent: boolean;
  hasLeft: boolean;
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
  /** Stops the request that is on its way, if nobody waits for it. */
  #cancelIfLeft: (() => void) | undefined;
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
    const [ready, result] = [deferred(), deferred<readonly boolean[]>()];
    const request = { jobs, weight, ready, result, isSent: false, hasLeft: false };
    checked.then(() => ready.resolve(), result.reject);
    this.#waiting += weight;
    this.#last = this.#batch.add(request);
    try {
      // The batch has the same limit, and names the last error.
      const added = await waitAtMost({ clock, signal, timeoutMs: timeoutMs * 1.1 }, result.promise);
      if (added === undefined)
        throw new TimeoutError(engine.name, timeoutMs, { outcome: request.isSent ? 'unknown' : 'failed' });
      return added;
    } catch (error) {
      request.hasLeft = true;
      ready.resolve();
      this.#cancelIfLeft?.();
      throw error;
    }
  }

  /** Resolves when all that was added so far has its answer. */
  flushed(): Promise<void> {
    return this.#last;
  }

  async #sendChecked(requests: readonly Request[]): Promise<void> {
    for (const { weight, ready } of requests) {
      await ready.promise;
      this.#waiting -= weight;
    }
    await this.#send(requests, false, []);
  }

  /**
   * @param mayHaveHappened - whether an earlier request with these jobs may have had an effect
   * @param later - the rest of their batch
   */
  async #send(all: readonly Request[], mayHaveHappened: boolean, later: readonly Request[]): Promise<void> {
    const requests = all.filter(({ hasLeft }) => !hasLeft);
    if (requests.length === 0) return;
    try {
      const added = await this.#call(requests);
      let at = 0;
      for (const { jobs, result } of requests) result.resolve(added.slice(at, (at += jobs.length)));
    } catch (thrown) {
      const error = mayHaveHappened ? withUnknownOutcome(thrown) : thrown;
      if (requests.length > 1 && isQuorateError(error, 'queue-full')) {
        // One caller's full queue must not refuse the others.
        const second = requests.splice(requests.length >> 1);
        await this.#send(requests, error.outcome === 'unknown', [...second, ...later]);
        await this.#send(second, error.outcome === 'unknown', later);
      } else {
        for (const { result } of requests) result.reject(error);
        if (isQuorateError(error, 'queue-full')) await this.#refuseAlike(requests[0]!, later, error);
      }
    }
  }

  /** Where one job found no room, other new ones that are no smaller find none. Asking for each would hold up all queues. */
  async #refuseAlike(refused: Request, later: readonly Request[], error: unknown): Promise<void> {
    const link = this.#link;
    const { queue, maxJobs } = refused.jobs[0]!;
    const isAlike = ({ jobs: [job, second], weight, hasLeft }: Request): boolean =>
      !hasLeft &&
      !second &&
      !job!.children &&
      job!.queue === queue &&
      job!.maxJobs === maxJobs &&
      weight >= refused.weight;
    const alike = isAlike({ ...refused, hasLeft: false }) ? later.filter(isAlike) : [];
    if (alike.length === 0) return;
    const ids = [...new Set(alike.map(({ jobs }) => jobs[0]!.id))];
    const states = await link
      .attempt(link.closed, (signal) => link.engine.states(queue, ids, { signal }))
      .catch(() => []); // then each is sent
    const fresh = new Set(ids.filter((_, at) => states[at] === null));
    for (const request of alike.filter(({ jobs }) => fresh.has(jobs[0]!.id))) {
      request.hasLeft = true;
      request.result.reject(error);
    }
  }

  #call(requests: readonly Request[]): Promise<readonly boolean[]> {
    const jobs = requests.flatMap((request) => request.jobs);
    const controller = new AbortController();
    for (const request of requests) request.isSent = true;
    this.#cancelIfLeft = () => void (requests.every(({ hasLeft }) => hasLeft) && controller.abort());
    return this.#link
      .call(controller.signal, (signal) => this.#link.engine.add(jobs, { signal }))
      .finally(() => (this.#cancelIfLeft = undefined));
  }
}
