import { isQuorateError } from '../../base/core/errors.js';
import { reporter, warn } from '../../base/core/report.js';
import { unlessAborted, waitAtMost } from '../../base/waiting/index.js';
import { GRACE_MS } from '../../base/waiting/runner.js';
import type { NewJob } from './engine.js';
import { ifSupported } from './health.js';
import type { Link } from './link.js';
import { resultsOf } from './results.js';

/** How long `remove` waits for a handler to stop: as long as the default lease. */
const STOP_MS = 15_000;

/** Removes up to 1,000 jobs, and says of each whether it existed. A running job keeps its key until its handler stops. */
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

/** A handler of this process may be the caller. So after the grace period, its removal continues in the background. */
async function awaitRemoval(link: Link, queue: string, id: string, signal: AbortSignal | undefined): Promise<void> {
  if (![...link.leases].some((leases) => leases.holds(queue, id))) return finishRemoval(link, queue, id, signal);
  const report = reporter(link.reporting, `a job of the queue ${queue} stays until its handler ends`);
  const removal = finishRemoval(link, queue, id).catch((error: unknown) => link.isClosing || report(error));
  await waitAtMost({ clock: link.clock, timeoutMs: GRACE_MS, signal }, block(link, [`${queue} id ${id}`], removal));
}

/**
 * Calls `add` once the ids of its jobs are no longer being removed, or the engine would drop them as duplicates. Later
 * jobs of their keys wait behind them.
 */
export function afterRemovals<Result>(
  link: Link,
  jobs: readonly NewJob[],
  signal: AbortSignal | undefined,
  add: () => Promise<Result>,
): Promise<Result> {
  if (link.blocked.size === 0) return add();
  const ids = jobs.map(({ queue, id }) => `${queue} id ${id}`);
  const keys = jobs.flatMap(({ queue, key }) => (key === null ? [] : `${queue} key ${key}`));
  const earlier = [...ids, ...keys].flatMap((name) => link.blocked.get(name) ?? []);
  return earlier.length === 0 ? add() : block(link, keys, unlessAborted(Promise.all(earlier), signal).then(add));
}

function block<Result>({ blocked }: Link, names: readonly string[], work: Promise<Result>): Promise<Result> {
  for (const name of names) {
    const ended: Promise<unknown> = Promise.allSettled([blocked.get(name), work]).then(
      () => blocked.get(name) === ended && blocked.delete(name),
    );
    blocked.set(name, ended);
  }
  return work;
}

/** Removes a marked job that its worker does not end. The worker may be stuck, dead, or too old to know marks. */
async function finishRemoval(link: Link, queue: string, id: string, given?: AbortSignal): Promise<void> {
  const read = () => link.call(given, (signal) => link.engine.get(queue, id, { signal }));
  const marked = await read();
  if (marked === null || marked.token === 0) return; // it is gone, and its id may have been added again
  try {
    await resultsOf(link, queue).ended(id, STOP_MS, given);
  } catch (error) {
    if (!isQuorateError(error, 'timeout')) throw error;
  }
  const job = await read();
  if (job?.addedAt !== marked.addedAt) return;
  await link.call(given, (signal) => link.engine.remove(queue, [id], { signal }));
  if (job.state !== 'running') return;
  const found = `the job ${id} of the queue ${queue} was removed, but its handler did not stop within ${STOP_MS} ms`;
  warn(link.reporting, 'timeout', `${found}, so the next job of its key may run beside it; obey job.signal`);
}
