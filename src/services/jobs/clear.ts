/** Implements `Queue.clear`. Engines list a prefetched job as running, but `clear` must treat it as waiting. */
import { sleep } from '../../base/waiting/index.js';
import { batchesOf, countChanged } from './batches.js';
import type { JobState } from './engine.js';
import { RETURN_TIMEOUT_MS, type JobsLink } from './link.js';
import { allIds } from './listing.js';
import { MAX_PREFETCH_MS } from './prefetch.js';
import { removeJobs } from './removal.js';

interface Target {
  readonly link: JobsLink;
  readonly queue: string;
  readonly signal: AbortSignal | undefined;
}

/** Removes all jobs in a state, and returns their number. */
export async function clearJobs(target: Target, state: JobState): Promise<number> {
  const { link, queue, signal } = target;
  const clearListed = async (): Promise<number> => removeIfIn(state, target, await allIds({ ...target, state }));
  if (state === 'waiting' || state === 'running') await link.returnPrefetched(queue);
  if (state !== 'waiting') return clearListed();

  // A job that runs in another process may only be prefetched. If so, it soon returns to the queue.
  const running = await allIds({ ...target, state: 'running' });
  const deadline = link.clock.now() + RETURN_TIMEOUT_MS;
  let count = await clearListed();
  for (let uncertain = link.withoutStarted(queue, running); uncertain.length > 0;) {
    const isLastCheck = link.clock.now() >= deadline;
    const stillRunning = await filterByState('running', target, uncertain);
    count += await removeIfIn('waiting', target, uncertain);
    uncertain = isLastCheck ? [] : link.withoutStarted(queue, stillRunning);
    if (uncertain.length > 0) await sleep(link.clock, MAX_PREFETCH_MS / 2, signal);
  }
  return count;
}

/** Removes the batches in reverse, so that a removal does not unblock a job that is about to be removed. */
function removeIfIn(state: JobState, target: Target, ids: readonly string[]): Promise<number> {
  return countChanged(batchesOf(ids).reverse(), async (batch) => {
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
