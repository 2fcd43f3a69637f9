/**
 * Implements `Queue.remove` and `Queue.retry`. An engine may only flag a running job as cancelled, and answer `marked`,
 * so both calls may have to wait for the job's handler to stop.
 */
import { isQuorateError } from '../../core/errors.ts';
import { afterEffects } from '../../core/outcome.ts';
import { createAsyncStorage } from '../../core/system.ts';
import { GRACE_MS } from '../../core/waiting/runner.ts';
import type { StoredJob } from './engine.ts';
import type { JobsLink } from './link.ts';
import { getResultPoller } from './results.ts';

/** How long `remove` or `retry` waits for a handler to stop: as long as the default lease. */
const STOP_TIMEOUT_MS = 15_000;

/** The job whose handler is making the current call. `undefined` on a platform without async context. */
const currentJob = /* @__PURE__ */ createAsyncStorage<Pick<StoredJob, 'queue' | 'id' | 'addedAt'>>();

/**
 * Runs a handler in an async context that identifies its job, so that `remove` can detect a handler removing its own
 * job. Only a job with a key needs it, since `remove` waits for no other handler.
 */
export function runInJobContext({ queue, id, key, addedAt }: StoredJob, handle: () => unknown): unknown {
  if (key === null || currentJob === undefined) return handle();
  return currentJob.run({ queue, id, addedAt }, async () => await handle());
}

/**
 * Removes up to 1,000 jobs, and returns for each whether it existed. A running job keeps its key until its handler
 * stops.
 */
export async function removeJobs(
  link: JobsLink,
  queue: string,
  ids: readonly string[],
  callerSignal: AbortSignal | undefined,
): Promise<readonly boolean[]> {
  const { engine } = link;
  const answers = await link.call(
    callerSignal,
    async (signal) =>
      (await engine.cancel?.(queue, ids, 'removed', { signal })) ?? engine.remove(queue, ids, { signal }),
  );
  await link.returnPrefetched(queue, new Set(ids));
  const marked = ids.filter((_, index) => answers[index] === 'marked');
  await Promise.all(marked.map((id) => awaitRemoval(link, queue, id, callerSignal))).catch((error: unknown) => {
    throw afterEffects(error !== callerSignal?.reason, error);
  });
  return answers.map(Boolean);
}

/**
 * Retries up to 1,000 dead jobs. A job that was cancelled while running is dead only once its handler stops, so this
 * waits for that.
 */
export async function retryJobs(
  link: JobsLink,
  queue: string,
  ids: readonly string[],
  callerSignal: AbortSignal | undefined,
): Promise<readonly boolean[]> {
  const { engine } = link;
  const waitUntilDead = async (id: string): Promise<void> => {
    if ((await link.call(callerSignal, (signal) => engine.get(queue, id, { signal })))?.cancelled !== 'dead') return;
    await getResultPoller(link, queue)
      .waitForEnd(id, STOP_TIMEOUT_MS, callerSignal)
      .catch((error: unknown) => {
        if (!isQuorateError(error, 'timeout')) throw error;
        const problem = `the cancelled job ${id} of the queue ${queue} was not retried, since its handler is still running`;
        link.reporter.warn('timeout', `${problem}; retry it when it has stopped`);
      });
  };
  const states = await link.call(callerSignal, (signal) => engine.states(queue, ids, { signal }));
  await Promise.all(ids.filter((_, index) => states[index] === 'running').map(waitUntilDead));
  return link.call(callerSignal, (signal) => engine.retry(queue, ids, { signal }));
}

/**
 * Waits for the worker to stop and remove a running job that was flagged for removal. After a timeout, removes the job
 * by force: the worker may be stuck, dead, or too old to know the flag.
 */
async function awaitRemoval(
  link: JobsLink,
  queue: string,
  id: string,
  callerSignal: AbortSignal | undefined,
): Promise<void> {
  const read = () => link.call(callerSignal, (signal) => link.engine.get(queue, id, { signal }));
  const marked = await read();
  if (marked === null || marked.token === 0) return; // already removed: token 0 means a new, unstarted job that reuses the id
  const callingJob = currentJob?.getStore();
  // A handler that removes its own job cannot stop while it awaits this call, so wait only briefly in that case.
  const isRemovingItself = callingJob?.queue === queue && callingJob.id === id && callingJob.addedAt === marked.addedAt;
  try {
    await getResultPoller(link, queue).waitForEnd(id, isRemovingItself ? GRACE_MS : STOP_TIMEOUT_MS, callerSignal);
  } catch (error) {
    if (!isQuorateError(error, 'timeout')) throw error;
  }
  const job = await read();
  if (job?.addedAt !== marked.addedAt) return;
  await link.call(callerSignal, (signal) => link.engine.remove(queue, [id], { signal }));
  if (isRemovingItself || job.state !== 'running') return;
  const problem = `the job ${id} of the queue ${queue} was removed, but its handler did not stop within ${STOP_TIMEOUT_MS} ms`;
  link.reporter.warn('timeout', `${problem}, so the next job of its key may run beside it; obey job.signal`);
}
