import { isOwnTimeout, withCallerStack } from '../../core/caller-stack.ts';
import { TimeoutError } from '../../core/errors.ts';
import { Batch, checkSignal, waitAtMost } from '../../core/waiting/index.ts';
import { SendBuffer } from '../engine-client/send-buffer.ts';
import { deliver, fail, keysOf, type AddResults, type AddRequest } from './delivery.ts';
import type { NewJob } from './engine.ts';
import type { JobsLink } from './link.ts';
import { maxBatchOf, weightOf } from './values.ts';

const MAX_BUFFERED_MIB = 128;

/**
 * How much of a batch's capacity a job and its children use. A small job counts as 1, and a large one as more, in
 * proportion to its size.
 */
export function weightOfJob({ input, meta, children }: NewJob): number {
  return (children?.jobs ?? []).reduce((sum, child) => sum + weightOfJob(child), weightOf(input, meta));
}

function inputLengthOf(jobs: readonly NewJob[]): number {
  return jobs.reduce((sum, { input, children }) => sum + input.length + inputLengthOf(children?.jobs ?? []), 0);
}

/**
 * Batches the `add` calls of all callers, in call order. There are two send queues, or lanes, to avoid head-of-line
 * blocking. The fast lane never waits for a row lock held by a user's open transaction. A request that hits such a lock
 * moves to the slow lane, which does wait. Later jobs with the same key follow it there, so that they stay in order.
 */
export class Adder {
  readonly #link: JobsLink;
  readonly #buffer = new SendBuffer('jobs', MAX_BUFFERED_MIB);
  readonly #fastLane: Batch<AddRequest>;
  readonly #slowLane: Batch<AddRequest>;
  /** For each job key, the most recent request with that key that is queued in the slow lane. */
  readonly #slowKeys = new Map<string, AddRequest>();
  #lastFastAdd: Promise<void> = Promise.resolve();
  #lastSlowAdd: Promise<void> = Promise.resolve();

  constructor(link: JobsLink) {
    this.#link = link;
    const maxBatch = maxBatchOf(link.engine);
    const batchOptions = { clock: link.clock, weightOf: ({ weight }: AddRequest) => weight };
    this.#fastLane = new Batch(maxBatch, (requests) => this.#sendFast(requests), batchOptions);
    this.#slowLane = new Batch(maxBatch, (requests) => this.#sendSlow(requests), batchOptions);
  }

  /** Throws if the send buffer is full. Call it before `add`. @throws OverloadedError */
  checkCapacity(): void {
    this.#buffer.checkCapacity();
  }

  /**
   * Adds the jobs atomically.
   *
   * @param validation - the pending schema validation of the jobs. The jobs are queued at once, to preserve call order,
   *   but are only sent once it succeeds.
   * @param ifWaiting - whether to keep or replace a waiting job with the same key
   * @throws TimeoutError, ClosedError; the reason of the signal; QuorateError with code `queue-full`
   */
  async add(
    jobs: readonly NewJob[],
    validation: Promise<unknown>,
    signal?: AbortSignal,
    ifWaiting?: AddRequest['ifWaiting'],
  ): Promise<AddResults> {
    const { clock, timeoutMs, engine } = this.#link;
    const request: AddRequest = {
      jobs,
      ifWaiting,
      weight: jobs.reduce((sum, job) => sum + weightOfJob(job), 0),
      ready: Promise.withResolvers<void>(),
      result: Promise.withResolvers(),
      isSent: false,
      mayHaveHappened: false,
      hasFailed: false,
    };
    request.result.promise.catch(() => {}); // the caller may abort before it awaits the result
    validation.then(() => request.ready.resolve(), request.result.reject);
    checkSignal(signal);
    this.#lastFastAdd = this.#enqueue(this.#fastLane, request);
    try {
      // Wait slightly longer than the batch's own timeout, whose error is more useful: it names the last failure.
      const added = await waitAtMost({ clock, signal, timeoutMs: timeoutMs * 1.1 }, request.result.promise);
      if (added === undefined)
        throw new TimeoutError(engine.name, timeoutMs, { outcome: request.isSent ? 'unknown' : 'failed' });
      return added;
    } catch (error) {
      fail(request, error);
      throw isOwnTimeout(error, signal) ? withCallerStack(error) : error;
    }
  }

  /** Resolves when every earlier `add` has settled. */
  flushed(): Promise<void> {
    return this.#lastFastAdd.then(() => this.#lastSlowAdd);
  }

  #enqueue(lane: Batch<AddRequest>, request: AddRequest): Promise<void> {
    return this.#buffer.hold(request.weight, inputLengthOf(request.jobs), lane.add(request));
  }

  async #sendFast(requests: readonly AddRequest[]): Promise<void> {
    for (const request of requests) await request.ready.promise;
    const slow = this.#blockedBySlowLane(requests);
    const fast = requests.filter((request) => !slow.has(request));
    for (const request of await deliver(this.#link, fast, { failsOnLock: true })) slow.add(request);
    for (const request of requests.filter((request) => slow.has(request))) {
      for (const key of keysOf(request)) this.#slowKeys.set(key, request);
      this.#lastSlowAdd = this.#enqueue(this.#slowLane, request);
    }
  }

  /**
   * Returns the requests that must follow others into the slow lane, because they share a job key with them. Adds their
   * keys to `#slowKeys`.
   */
  #blockedBySlowLane(requests: readonly AddRequest[]): Set<AddRequest> {
    const blocked = new Set<AddRequest>();
    if (this.#slowKeys.size === 0) return blocked;
    for (const request of requests) {
      const keys = keysOf(request);
      if (!keys.some((key) => this.#slowKeys.has(key))) continue;
      blocked.add(request);
      for (const key of keys) this.#slowKeys.set(key, request);
    }
    return blocked;
  }

  async #sendSlow(requests: readonly AddRequest[]): Promise<void> {
    await deliver(this.#link, requests, { failsOnLock: false });
    for (const request of requests)
      for (const key of keysOf(request)) if (this.#slowKeys.get(key) === request) this.#slowKeys.delete(key);
  }
}
