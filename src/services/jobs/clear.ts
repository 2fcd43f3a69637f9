/**
 * Implements `Queue.clear`. Workers prefetch jobs: they claim a few before they can start them. Engines list a
 * prefetched job as running, but `clear` must treat it as waiting.
 */
import { asOneCall } from '../../core/outcome.ts';
import { sleep } from '../../core/waiting/index.ts';
import { batchesOf, countChanged } from './batches.ts';
import type { JobState, StoredJob } from './engine.ts';
import { RETURN_TIMEOUT_MS, type JobsLink } from './link.ts';
import { allIds, mapById } from './listing.ts';
import { MAX_PREFETCH_MS } from './prefetch.ts';
import { removeJobs } from './removal.ts';
import { outcomeOf } from './values.ts';

interface Target {
  readonly link: JobsLink;
  readonly queue: string;
  readonly signal: AbortSignal | undefined;
}

/** Removes all jobs in a state, and returns their number. */
export async function clearJobs(target: Target, state: JobState): Promise<number> {
  const { link, queue, signal } = target;
  const clearListed = async (): Promise<number> =>
    removeIfStillInState(state, target, await allIds({ ...target, state }));
  if (state === 'waiting' || state === 'running') await link.returnPrefetched(queue);
  if (state !== 'waiting') return clearListed();

  // A job that is listed as running may merely be prefetched by another process, which will soon start it or return it
  // to the queue. Poll these jobs until the deadline, and remove each job that is returned.
  const running = await mapById({ ...target, state: 'running' }, ({ attempts, runAt }) => ({ attempts, runAt }));
  const deadline = link.clock.now() + RETURN_TIMEOUT_MS;
  return asOneCall(signal, async (write) => {
    let count = await write(clearListed());
    for (let possiblyPrefetched = link.withoutStarted(queue, [...running.keys()]); possiblyPrefetched.length > 0;) {
      const isLastCheck = link.clock.now() >= deadline;
      const stillRunning = await filterByState('running', target, possiblyPrefetched);
      if (stillRunning.length < possiblyPrefetched.length) {
        const returned = await mapById({ ...target, state: 'waiting' }, (job) => wasReturned(job, running.get(job.id)));
        count += await removeIfStillInState(
          'waiting',
          target,
          possiblyPrefetched.filter((id) => returned.get(id)),
        );
      }
      possiblyPrefetched = isLastCheck ? [] : link.withoutStarted(queue, stillRunning);
      if (possiblyPrefetched.length > 0) await sleep(link.clock, MAX_PREFETCH_MS / 2, signal);
    }
    return count;
  });
}

/**
 * Whether a job that was listed as running has returned to the queue without being started. Returning a job lowers its
 * attempt count, but so does a handler that postpones it. A postponed job has a new `runAt` and a `putOffUntil` time.
 * Both are checked, since some engines change `runAt` on a return too.
 */
function wasReturned(job: StoredJob, before: Pick<StoredJob, 'attempts' | 'runAt'> | undefined): boolean {
  if (before === undefined || job.attempts >= before.attempts) return false;
  return job.runAt === before.runAt || outcomeOf(job).putOffUntil === undefined;
}

/** Removes the batches in reverse, so that a removal does not unblock a job that is about to be removed. */
function removeIfStillInState(state: JobState, target: Target, ids: readonly string[]): Promise<number> {
  return countChanged(batchesOf(ids).reverse(), target.signal, async (batch) => {
    const unchanged = await filterByState(state, target, batch);
    return unchanged.length === 0 ? [] : removeJobs(target.link, target.queue, unchanged, target.signal);
  });
}

async function filterByState(state: JobState, target: Target, ids: readonly string[]): Promise<string[]> {
  const { link, queue } = target;
  const found: string[] = [];
  for (const batch of batchesOf(ids)) {
    const states = await link.call(target.signal, (signal) => link.engine.states(queue, batch, { signal }));
    found.push(...batch.filter((_, index) => states[index] === state));
  }
  return found;
}
