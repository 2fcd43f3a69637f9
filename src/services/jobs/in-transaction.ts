/** The calls of a queue that run in the user's transaction. They are never retried, and never wait for a worker. */
import { InvalidOptionError } from '../../core/errors.ts';
import { checkSignal } from '../../core/waiting/index.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { requireQuery } from '../engine-client/query.ts';
import { outcomeOfResult } from './attempt-result.ts';
import { countChanged } from './batches.ts';
import type { CancelMode } from './engine.ts';
import type { JobsLink } from './link.ts';
import { leaseLost, type Job } from './run.ts';

/** Options of {@link Queue.cancel} and {@link Queue.remove}. */
export interface ChangeJobsOptions extends CallOptions {
  /**
   * Runs the call in your SQL transaction. The change takes effect at the commit. The transaction locks the jobs.
   *
   * @defaultValue none
   */
  readonly query?: DriverQuery;
}

/** Options of {@link Queue.complete}. */
export interface CompleteJobOptions<Result = unknown> extends CallOptions {
  /** Runs the call in your SQL transaction. The commit completes the job; a rollback leaves it running. */
  readonly query: DriverQuery;
  /** The job's result, which is stored instead of the handler's return value. @defaultValue none */
  readonly result?: Result;
}

/** Validates the option `query`. `isSupported` says whether the engine can do `action` in a transaction. */
export function checkQuery({ engine }: JobsLink, query: DriverQuery, action: string, isSupported: boolean): void {
  requireQuery(query);
  if (isSupported) return;
  const expected = `left out, since ${engine.name} cannot ${action} jobs in your transaction`;
  throw new InvalidOptionError('query', query, expected);
}

/** Cancels or removes batches of jobs, and returns their number. */
export function cancelInTransaction(
  link: JobsLink,
  queue: string,
  batches: readonly string[][],
  mode: CancelMode,
  { query, signal }: ChangeJobsOptions,
): Promise<number> {
  const { engine } = link;
  checkQuery(link, query!, mode === 'dead' ? 'cancel' : 'remove', engine.cancelIn !== undefined);
  return countChanged(batches, checkSignal(signal), (ids) => engine.cancelIn!(query!, queue, ids, mode, { signal }));
}

/** Completes a job that a worker of this link is running. The worker finds out later whether that was committed. */
export async function completeInTransaction(
  link: JobsLink,
  queue: string,
  { id, token }: Pick<Job, 'id' | 'token'>,
  { query, result, signal }: CompleteJobOptions,
): Promise<void> {
  const { engine } = link;
  checkQuery(link, query, 'complete', engine.completeIn !== undefined);
  await Promise.resolve(); // a worker records a run just after it has called the handler
  const run = link.findRun(queue, id, token);
  if (run === undefined) throw leaseLost(id, `no worker of the queue ${queue} on this Jobs is running this attempt`);
  run.throwIfAborted();
  const settlement = run.completionWith(outcomeOfResult(result));
  run.completion ??= 'requested';
  const answer = await engine.completeIn!(query, queue, settlement, { signal: checkSignal(signal) });
  if (answer === false) throw leaseLost(id, 'the job was started again, removed, or already completed');
  if (answer !== true) {
    run.cancel(answer);
    run.throwIfAborted();
  }
  if (run.completion === 'requested') run.completion = 'written';
}
