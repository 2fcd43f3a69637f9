import { isQuorateError, OverloadedError, TimeoutError } from '../../base/core/errors.js';
import { Batch, checkSignal, deferred, waitAtMost, type Deferred } from '../../base/waiting/index.js';
import { MAX_BATCH, type NewJob } from './engine.js';
import { withUnknownOutcome } from '../engine-client/link.js';
import type { Link } from './link.js';
import { maxBatchOf, weightOf } from './values.js';

/** How many jobs may wait in a process, and how long their inputs may be together. */
const [MAX_WAITING_JOBS, MAX_WAITING_MIB] = [100 * MAX_BATCH, 128];

interface Request {
  /** They may still be being checked, but have their place in the order. */
  readonly jobs: readonly NewJob[];
  readonly weight: number;
  /** Resolves when they have passed their check, or the caller has left. */
  readonly ready: Deferred;
  readonly result: Deferred<readonly boolean[]>;
  isSent: boolean;
  hasLeft: boolean;
  /** Stops the call that has it, if nobody waits for that. */
  cancelIfLeft?: () => void;
}

/** The share of a batch that a job takes, with its children. */
export function weightOfJob({ input, meta, children }: NewJob): number {
  return (children?.jobs ?? []).reduce((sum, child) => sum + weightOfJob(child), weightOf(input, meta));
}

function lengthOf(jobs: readonly NewJob[]): number {
  return jobs.reduce((sum, { input, children }) => sum + input.length + lengthOf(children?.jobs ?? []), 0);
}

/** The keys of a job and its children, each with its queue. */
function linesOf({ queue, key, children }: NewJob): string[] {
  return [...(key === null ? [] : [`${queue}/${key}`]), ...(children?.jobs.flatMap(linesOf) ?? [])];
}

/**
 * Sends the jobs of all callers in the order of their calls, many in one request. A request that must wait for an id of an open transaction
 * goes aside, and only the later jobs of its keys follow it.
 */
export class Adder {
  readonly #link: Link;
  readonly #batch: Batch<Request>;
  readonly #aside: Batch<Request>;
  /** The last request of each key that is aside. */
  readonly #linesAside = new Map<string, Request>();
  readonly #waiting = { weight: 0, length: 0 };
  #last: Promise<void> = Promise.resolve();
  #lastAside: Promise<void> = Promise.resolve();

  constructor(link: Link) {
    this.#link = link;
    const maxBatch = maxBatchOf(link.engine);
    const joining = { clock: link.clock, weightOf: ({ weight }: Request) => weight };
    this.#batch = new Batch(maxBatch, (requests) => this.#sendChecked(requests), joining);
    this.#aside = new Batch(maxBatch, (requests) => this.#send(requests, true, [], true), joining);
  }

  /** Call it before `add`. It throws at once, so that a burst does not hold on to what is refused. @throws OverloadedError */
  checkRoom(): void {
    const { weight, length } = this.#waiting;
    if (weight >= MAX_WAITING_JOBS || length >= MAX_WAITING_MIB * 1024 ** 2)
      throw new OverloadedError('the buffer of unsent jobs', `${MAX_WAITING_JOBS} jobs or ${MAX_WAITING_MIB} MiB`);
  }

  /**
   * Adds all of some jobs or none, and says of each whether it is new.
   *
   * @param checked - rejects if they must not be added
   * @throws TimeoutError, ClosedError; the reason of the signal; QuorateError with code `queue-full`
   */
  async add(jobs: readonly NewJob[], checked: Promise<unknown>, signal?: AbortSignal): Promise<readonly boolean[]> {
    const { clock, timeoutMs, engine } = this.#link;
    checked.catch(() => {}); // the caller gets it in turn
    checkSignal(signal);
    const weight = jobs.reduce((sum, job) => sum + weightOfJob(job), 0);
    const [ready, result] = [deferred(), deferred<readonly boolean[]>()];
    const request: Request = { jobs, weight, ready, result, isSent: false, hasLeft: false };
    checked.then(() => ready.resolve(), result.reject);
    this.#count(request, 1);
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
      request.cancelIfLeft?.();
      throw error;
    }
  }

  /** Resolves when all that was added so far has its answer. */
  flushed(): Promise<void> {
    return this.#last.then(() => this.#lastAside);
  }

  #count({ jobs, weight }: Request, sign: 1 | -1): void {
    this.#waiting.weight += sign * weight;
    this.#waiting.length += sign * lengthOf(jobs);
  }

  async #sendChecked(requests: readonly Request[]): Promise<void> {
    for (const request of requests) {
      await request.ready.promise;
      this.#count(request, -1);
    }
    await this.#send(requests, false, []);
  }

  #putAside(request: Request): void {
    const lines = request.jobs.flatMap(linesOf);
    for (const line of lines) this.#linesAside.set(line, request);
    this.#count(request, 1);
    this.#lastAside = this.#aside.add(request).then(() => {
      this.#count(request, -1);
      for (const line of lines) if (this.#linesAside.get(line) === request) this.#linesAside.delete(line);
    });
  }

  #mustFollow({ jobs }: Request): boolean {
    return this.#linesAside.size > 0 && jobs.flatMap(linesOf).some((line) => this.#linesAside.has(line));
  }

  /**
   * @param mayHaveHappened - whether an earlier request with these jobs may have had an effect
   * @param later - the rest of their batch
   */
  async #send(
    all: readonly Request[],
    mayHaveHappened: boolean,
    later: readonly Request[],
    isAside = false,
  ): Promise<void> {
    const requests = all.filter(({ hasLeft }) => !hasLeft);
    const follower = isAside ? -1 : requests.findIndex((request) => this.#mustFollow(request));
    if (follower !== -1) {
      await this.#send(requests.slice(0, follower), mayHaveHappened, later); // it may share another key with these
      this.#putAside(requests[follower]!);
      return this.#send(requests.slice(follower + 1), mayHaveHappened, later);
    }
    if (requests.length === 0) return;
    try {
      const added = await this.#call(requests, !isAside);
      let at = 0;
      for (const { jobs, result } of requests) result.resolve(added.slice(at, (at += jobs.length)));
    } catch (thrown) {
      const error = mayHaveHappened ? withUnknownOutcome(thrown) : thrown;
      if (requests.length > 1 && isQuorateError(error, 'queue-full')) {
        // One caller's full queue must not refuse the others.
        const second = requests.splice(requests.length >> 1);
        await this.#send(requests, error.outcome === 'unknown', [...second, ...later], isAside);
        await this.#send(second, error.outcome === 'unknown', later, isAside);
      } else if (!isAside && isQuorateError(error, 'conflict')) {
        for (const request of requests) this.#putAside(request);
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

  #call(requests: readonly Request[], givesWay: boolean): Promise<readonly boolean[]> {
    const jobs = requests.flatMap((request) => request.jobs);
    const controller = new AbortController();
    const cancelIfLeft = (): void => void (requests.every(({ hasLeft }) => hasLeft) && controller.abort());
    for (const request of requests) [request.isSent, request.cancelIfLeft] = [true, cancelIfLeft];
    return this.#link.call(controller.signal, (signal) => this.#link.engine.add(jobs, { signal, givesWay }));
  }
}
