import { isQuorateError } from '../../base/core/errors.js';
import { warn } from '../../base/core/report.js';
import { createAsyncStorage } from '../../base/core/system.js';
import { GRACE_MS } from '../../base/waiting/runner.js';
import type { StoredJob } from './engine.js';
import { ifSupported } from './health.js';
import type { Link } from './link.js';
import { resultsOf } from './results.js';

/** How long `remove` or `retry` waits for a handler to stop: as long as the default lease. */
const STOP_MS = 15_000;

/** The job whose handler is making the current call. `undefined` on a platform without async context. */
const caller = /* @__PURE__ */ createAsyncStorage<Pick<StoredJob, 'queue' | 'id' | 'addedAt'>>();
let handlers = 0;

/** Calls a handler so that `remove` can recognise it. Async context slows all promises, so it is on only for jobs with a key. */
export function asHandlerOf({ queue, id, key, addedAt }: StoredJob, handle: () => unknown): unknown {
  if (key === null || caller === undefined) return handle();
  handlers++;
  return caller
    .run({ queue, id, addedAt }, async () => await handle())
    .finally(() => {
      if (--handlers === 0) caller.disable();
    });
}

/**
 * Removes up to 1,000 jobs, and returns for each whether it existed. A running job keeps its key until its handler
 * stops.
 */
export async function removeJobs(
  link: Link,
  queue: string,
  ids: readonly string[],
  given: AbortSignal | undefined,
): Promise<readonly boolean[]> {
  const { engine } = link;
  const answers = await link.call(
    given,
    async (signal) =>
      (await ifSupported(engine.cancel?.(queue, ids, 'removed', { signal }))) ?? engine.remove(queue, ids, { signal }),
  );
  await Promise.all(ids.filter((_, at) => answers[at] === 'marked').map((id) => awaitRemoval(link, queue, id, given)));
  return answers.map(Boolean);
}

/**
 * Retries up to 1,000 dead jobs. A job that was cancelled while running is dead only once its handler stops, so this
 * waits for that.
 */
export async function retryJobs(
  link: Link,
  queue: string,
  ids: readonly string[],
  given: AbortSignal | undefined,
): Promise<readonly boolean[]> {
  const { engine } = link;
  const untilDead = async (id: string): Promise<void> => {
    if ((await link.call(given, (signal) => engine.get(queue, id, { signal })))?.cancelled !== 'dead') return;
    await resultsOf(link, queue)
      .ended(id, STOP_MS, given)
      .catch((error: unknown) => {
        if (!isQuorateError(error, 'timeout')) throw error;
        const found = `the cancelled job ${id} of the queue ${queue} was not retried, since its handler is still running`;
        warn(link.reporting, 'timeout', `${found}; retry it when it has stopped`);
      });
  };
  const states = await link.call(given, (signal) => engine.states(queue, ids, { signal }));
  await Promise.all(ids.filter((_, at) => states[at] === 'running').map(untilDead));
  return link.call(given, (signal) => engine.retry(queue, ids, { signal }));
}

/**
 * Waits for a worker to remove a marked job, and otherwise removes it by force. The worker may be stuck, dead, or of a
 * version that ignores cancellation marks.
 */
async function awaitRemoval(link: Link, queue: string, id: string, given: AbortSignal | undefined): Promise<void> {
  const read = () => link.call(given, (signal) => link.engine.get(queue, id, { signal }));
  const marked = await read();
  if (marked === null || marked.token === 0) return; // already removed; a new job may have reused the id
  const own = caller?.getStore();
  const isOwn = own?.queue === queue && own.id === id && own.addedAt === marked.addedAt; // the job's own handler may be awaiting this call
  try {
    await resultsOf(link, queue).ended(id, isOwn ? GRACE_MS : STOP_MS, given);
  } catch (error) {
    if (!isQuorateError(error, 'timeout')) throw error;
  }
  const job = await read();
  if (job?.addedAt !== marked.addedAt) return;
  await link.call(given, (signal) => link.engine.remove(queue, [id], { signal }));
  if (isOwn || job.state !== 'running') return;
  const found = `the job ${id} of the queue ${queue} was removed, but its handler did not stop within ${STOP_MS} ms`;
  warn(link.reporting, 'timeout', `${found}, so the next job of its key may run beside it; obey job.signal`);
}
