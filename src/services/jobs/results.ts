/** Implements `Queue.result`: polls the engine until the awaited jobs have finished. */
import { isTemporary } from '../../core/error-meaning.ts';
import { OverloadedError, QuorateError } from '../../core/errors.ts';
import {
  backOffMs,
  recordLastError,
  WakeablePause,
  withAnySignal,
  withTimeout,
  onAbort,
  sleepInBackground,
} from '../../core/waiting/index.ts';
import { outsideTrace } from '../../host/requests/traced.ts';
import { BACK_OFF } from '../engine-client/link.ts';
import { MAX_BATCH, type JobState, type StoredJob } from './engine.ts';
import type { JobsLink } from './link.ts';
import { decode, failedError, type Outcome } from './values.ts';

const MAX_WAITERS = 10_000;

/**
 * The maximum number of finished jobs to fetch concurrently. A job can be megabytes in size, and must not delay lease
 * renewals on the same connections.
 */
const MAX_CONCURRENT_READS = 16;

/** The minimum gap between polls: 10 ms per 100 waiters, because each poll reads the jobs of all waiters. */
const pollGapMs = (waiters: number): number => 10 * Math.floor(waiters / 100);

/**
 * A caller waiting for a job's result. Its promise is stored separately: a poll holds a list of all waiters, which
 * would otherwise keep every delivered result in memory until the poll ends.
 */
interface Waiter {
  readonly id: string;
  readonly signal: AbortSignal;
}

/** The poller that all `Queue` objects with this name share. */
export function getResultPoller(link: JobsLink, queue: string): ResultPoller {
  return link.pollers.get(queue) ?? new ResultPoller(link, queue);
}

/** Waits for jobs of one queue to finish, with one polling loop for all callers. */
export class ResultPoller {
  readonly #link: JobsLink;
  readonly #queue: string;
  readonly #waiters = new Map<Waiter, PromiseWithResolvers<StoredJob | null>>();
  readonly #wakeUp: WakeablePause;

  constructor(link: JobsLink, queue: string) {
    this.#link = link;
    this.#queue = queue;
    this.#wakeUp = new WakeablePause(link.clock);
  }

  /**
   * Waits for a job to finish, and returns its result.
   * @throws QuorateError with code `job-failed` or `not-found`; TimeoutError, OverloadedError, ClosedError; the reason
   *   of the signal
   */
  async waitForResult(id: string, timeoutMs: number, callerSignal: AbortSignal | undefined): Promise<unknown> {
    const job = await this.waitForEnd(id, timeoutMs, callerSignal);
    if (job === null) {
      const message = `the queue ${this.#queue} has no job ${id}; it was never added, or has been removed`;
      throw new QuorateError('not-found', message);
    }
    await this.#link.untilRecorded(this.#queue, id);
    const { result, error } = (decode(job.outcome) ?? {}) as Outcome;
    if (job.state === 'dead' || error !== undefined) throw failedError(id, error);
    return result;
  }

  /**
   * The job once it has finished; `null` once it is removed.
   *
   * @throws TimeoutError, OverloadedError, ClosedError; the reason of the signal
   */
  waitForEnd(id: string, timeoutMs: number, callerSignal: AbortSignal | undefined): Promise<StoredJob | null> {
    const { clock, closed } = this.#link;
    if (this.#waiters.size >= MAX_WAITERS)
      throw new OverloadedError('the number of callers that wait for results', MAX_WAITERS);
    return withAnySignal([callerSignal, closed], (combined) =>
      withTimeout({ clock, timeoutMs, signal: combined, what: `the job ${id}` }, (signal) =>
        this.#addWaiter(id, signal),
      ),
    );
  }

  #addWaiter(id: string, signal: AbortSignal): Promise<StoredJob | null> {
    const [waiter, answer] = [{ id, signal }, Promise.withResolvers<StoredJob | null>()];
    this.#waiters.set(waiter, answer);
    onAbort(signal, () => this.#waiters.delete(waiter));
    if (this.#link.pollers.get(this.#queue) === this) this.#wakeUp.wake();
    else void outsideTrace(() => this.#poll());
    return answer.promise;
  }

  async #poll(): Promise<void> {
    const { engine, clock, random, pollMs, pollers, closed } = this.#link;
    pollers.set(this.#queue, this);
    const unwatch = engine.watch(this.#queue, 'finished', () => this.#wakeUp.wake());
    for (let failures = 0; this.#waiters.size > 0;) {
      const waiters = [...this.#waiters.keys()];
      try {
        for (let index = 0; index < waiters.length; index += MAX_BATCH)
          await this.#resolveFinished(waiters.slice(index, index + MAX_BATCH));
        failures = 0;
      } catch (error) {
        failures++;
        for (const waiter of waiters) this.#fail(waiter, error);
      }
      const ms = pollGapMs(this.#waiters.size);
      if (ms > 0) await sleepInBackground(clock, ms, closed);
      // Wait even if no caller remains, so that the next caller can reuse the watch.
      await this.#wakeUp.wait(failures === 0 ? pollMs : backOffMs(BACK_OFF, failures, random), closed);
    }
    unwatch();
    pollers.delete(this.#queue);
  }

  async #resolveFinished(waiters: readonly Waiter[]): Promise<void> {
    const [link, queue] = [this.#link, this.#queue];
    const byId = new Map(waiters.map(({ id }) => [id, [] as Waiter[]]));
    for (const waiter of waiters) byId.get(waiter.id)!.push(waiter);
    const ids = [...byId.keys()];
    const states = await link.attempt(link.closed, (signal) => link.engine.states(queue, ids, { signal }));
    for (const { signal } of waiters) recordLastError(signal);
    const read = async (id: string): Promise<void> => {
      const job = await link.attempt(link.closed, (signal) => link.engine.get(queue, id, { signal }));
      if (hasEnded(job?.state)) for (const waiter of byId.get(id)!) this.#take(waiter)?.resolve(job);
    };
    const ended = ids.filter((_, index) => hasEnded(states[index]));
    while (ended.length > 0) await Promise.all(ended.splice(0, MAX_CONCURRENT_READS).map(read));
  }

  /** Rejects a waiter on a permanent error. After a temporary error it keeps waiting until its own timeout. */
  #fail(waiter: Waiter, error: unknown): void {
    if (isTemporary(error)) recordLastError(waiter.signal, error);
    else this.#take(waiter)?.reject(error);
  }

  #take(waiter: Waiter): PromiseWithResolvers<StoredJob | null> | undefined {
    const answer = this.#waiters.get(waiter);
    this.#waiters.delete(waiter);
    return answer;
  }
}

/** A missing job counts as ended. */
function hasEnded(state: JobState | null | undefined): boolean {
  return state !== 'waiting' && state !== 'running';
}
