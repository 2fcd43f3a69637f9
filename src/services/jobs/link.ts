import { waitAtMost } from '../../core/waiting/index.ts';
import { Link as EngineLink, type LinkOptions } from '../engine-client/link.ts';
import type { InternalEngine } from './engine-parts.ts';
import type { PrefetchBuffer } from './prefetch.ts';
import type { ResultPoller } from './results.ts';
import type { JobRun } from './run.ts';
import type { SharedSchedules } from './schedules/in-queue.ts';

/** How long a call waits for prefetched jobs to return to their queue. */
export const RETURN_TIMEOUT_MS = 1000;
/** How long `Queue.result` waits for a worker of this process to count and report the end of the job. */
const RECORD_TIMEOUT_MS = 250;

/**
 * Options of `Jobs`. Workers and schedules report failures to this `onError` and `log`, unless their own options say
 * otherwise.
 */
export type JobsOptions = LinkOptions;

/** A worker of this process, as seen by the calls of its queue. */
interface LocalWorker {
  readonly queue: string;
  /** The worker's current job attempts, each with a promise that resolves once its result is stored. */
  readonly runs: ReadonlyMap<JobRun, Promise<void>>;
  readonly prefetched: PrefetchBuffer | undefined;
}

/** A job engine, with the state that all its queues share. */
export class JobsLink extends EngineLink<InternalEngine> {
  /**
   * Whether a worker is running a suspect job: the last attempt of a job that may have crashed earlier workers. Only
   * one such job runs at a time.
   */
  runsSuspect = false;
  /** The active result pollers, by queue. */
  readonly pollers = new Map<string, ResultPoller>();
  /** The state that all `Queue` objects with the same name share about their schedules, by queue. */
  readonly schedules = new Map<string, SharedSchedules>();
  /** For each queue, the time until which it counts as not paused without another request. */
  readonly unpausedUntil = new Map<string, number>();
  readonly #workers = new Set<LocalWorker>();

  /** Registers a worker until the returned function is called. */
  addWorker(worker: LocalWorker): () => void {
    this.#workers.add(worker);
    return () => void this.#workers.delete(worker);
  }

  /** Makes the local workers return their prefetched jobs with these ids, or all of them. */
  async returnPrefetched(queue: string, ids?: ReadonlySet<string>): Promise<void> {
    const stored = this.#workersOf(queue).flatMap(
      ({ prefetched, runs }) => prefetched?.dismiss(ids).flatMap((run) => runs.get(run) ?? []) ?? [],
    );
    if (stored.length > 0) await waitAtMost({ clock: this.clock, timeoutMs: RETURN_TIMEOUT_MS }, Promise.all(stored));
  }

  /**
   * Waits until a local worker has counted and reported the end of a job. `Queue.result` can see the finished job
   * before the worker does, because the request that stores the result also claims new jobs, which delays its response.
   */
  async untilRecorded(queue: string, id: string): Promise<void> {
    for (const { runs } of this.#workersOf(queue))
      for (const [run, recorded] of runs)
        if (run.stored.id === id && run.nextState !== undefined)
          return waitAtMost({ clock: this.clock, timeoutMs: RECORD_TIMEOUT_MS }, recorded);
  }

  /** Returns the attempt at a job that has this token, while its handler runs in a local worker. */
  findRun(queue: string, id: string, token: number): JobRun | undefined {
    for (const { runs } of this.#workersOf(queue))
      for (const run of runs.keys())
        if (run.stored.id === id && run.stored.token === token && run.nextState === undefined) return run;
    return undefined;
  }

  /** Leaves out the ids of the jobs whose handlers have started in a local worker. */
  withoutStarted(queue: string, ids: readonly string[]): string[] {
    const others = new Set(ids);
    for (const { runs } of this.#workersOf(queue))
      for (const run of runs.keys()) if (run.hasStarted) others.delete(run.stored.id);
    return [...others];
  }

  #workersOf(queue: string): LocalWorker[] {
    return [...this.#workers].filter((worker) => worker.queue === queue);
  }
}
