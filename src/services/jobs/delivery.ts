/** Sends batched `add` requests to the job engine, and hands each caller its own result or error. */
import { isQuorateError } from '../../core/errors.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { shareRequest } from '../engine-client/send-buffer.ts';
import type { NewJob, UpsertedJob } from './engine.ts';
import type { JobsLink } from './link.ts';

/**
 * The engine's result for each job: whether it was new. With the deduplication option `ifWaiting`, the result is
 * instead the id of the job that was added, kept or replaced.
 */
export type AddResults = readonly (boolean | string)[];

/** The jobs of one call, all for one queue. All of them are added, or none. */
export interface AddRequest {
  readonly jobs: readonly NewJob[];
  readonly ifWaiting: UpsertedJob['ifWaiting'] | undefined;
  /** How much of a batch's capacity the jobs use. */
  readonly weight: number;
  /** Resolves when the jobs have passed validation, or the caller has stopped waiting. */
  readonly ready: PromiseWithResolvers<void>;
  readonly result: PromiseWithResolvers<AddResults>;
  isSent: boolean;
  /** Whether an earlier attempt ended with an unknown outcome, and so may have added the jobs. */
  mayHaveHappened: boolean;
  hasFailed: boolean;
}

export function fail(request: AddRequest, error: unknown): void {
  request.hasFailed = true;
  request.ready.resolve();
  request.result.reject(error);
}

/** The keys of the jobs and of their children, each prefixed with its queue. */
export function keysOf({ jobs }: Pick<AddRequest, 'jobs'>): string[] {
  return jobs.flatMap(({ queue, key, children }) => [
    ...(key === null ? [] : [`${queue}/${key}`]),
    ...(children === null ? [] : keysOf(children)),
  ]);
}

/**
 * Sends requests in as few engine calls as possible, and settles their results. Never rejects.
 *
 * @param failsOnLock - whether to stop, instead of waiting, at a job id that an open transaction has locked
 * @returns the requests that were not sent because of such a lock
 */
export async function deliver(
  link: JobsLink,
  requests: readonly AddRequest[],
  { failsOnLock }: { readonly failsOnLock: boolean },
): Promise<AddRequest[]> {
  const groups = groupByCall(requests);
  while (groups.length > 0) {
    const group = groups.shift()!.filter(({ hasFailed }) => !hasFailed);
    try {
      if (group.length > 0) await send(link, group, failsOnLock);
    } catch (error) {
      for (const request of group) request.mayHaveHappened ||= isQuorateError(error) && error.outcome === 'unknown';
      if (failsOnLock && isQuorateError(error, 'conflict')) return [group, ...groups].flat();
      if (!isQuorateError(error, 'queue-full')) failAll(group, error);
      // One full queue fails the whole call. Split the group in half and retry, to isolate the request that caused the
      // error.
      else if (group.length > 1) groups.unshift(group.splice(0, group.length >> 1), group);
      else failAll([...group, ...(await findAlsoRejected(link, group[0]!, groups.flat()))], error);
    }
  }
  return [];
}

function failAll(requests: readonly AddRequest[], error: unknown): void {
  for (const request of requests) fail(request, request.mayHaveHappened ? withUnknownOutcome(error) : error);
}

/** Groups requests into calls of `add`, and of `upsert` for each queue. The jobs of each key stay in order. */
function groupByCall(requests: readonly AddRequest[]): (readonly AddRequest[])[] {
  if (requests.every(({ ifWaiting }) => ifWaiting === undefined)) return [requests];
  const groups: AddRequest[][] = [];
  const lastGroupByCall = new Map<string | undefined, number>();
  const lastGroupByKey = new Map<string, number>();
  for (const request of requests) {
    const call = request.ifWaiting && request.jobs[0]!.queue;
    const keys = keysOf(request);
    const last = lastGroupByCall.get(call) ?? groups.length;
    const groupIndex = keys.some((key) => (lastGroupByKey.get(key) ?? 0) > last) ? groups.length : last;
    (groups[groupIndex] ??= []).push(request);
    lastGroupByCall.set(call, groupIndex);
    for (const key of keys) lastGroupByKey.set(key, groupIndex);
  }
  return groups;
}

/**
 * Makes one engine call for a group of requests. The engine's `givesWay` option makes it fail with `conflict` instead
 * of waiting for a lock.
 */
async function send(link: JobsLink, group: readonly AddRequest[], failsOnLock: boolean): Promise<void> {
  const jobs = group.flatMap(({ jobs, ifWaiting }) => (ifWaiting ? jobs.map((job) => ({ ...job, ifWaiting })) : jobs));
  const call = (signal: AbortSignal): Promise<AddResults> =>
    group[0]!.ifWaiting === undefined
      ? link.engine.add(jobs, { signal, givesWay: failsOnLock })
      : link.engine.upsert!(jobs[0]!.queue, jobs as UpsertedJob[], { signal });
  for (const request of group) request.isSent = true;
  const waits = group.map(({ result }) => result.promise);
  const answers = await shareRequest(waits, (signal) => link.call(signal, call));
  let offset = 0;
  for (const { jobs, result } of group) {
    result.resolve(answers.slice(offset, offset + jobs.length));
    offset += jobs.length;
  }
}

/**
 * After a request failed with `queue-full`, finds the later requests that would fail too: new jobs for the same queue
 * that are at least as large. They can be rejected without a round trip each, which would delay the adds of all other
 * queues.
 */
async function findAlsoRejected(
  link: JobsLink,
  refused: AddRequest,
  later: readonly AddRequest[],
): Promise<AddRequest[]> {
  const { queue, maxJobs } = refused.jobs[0]!;
  const isSimilar = ({ jobs, weight, ifWaiting }: AddRequest): boolean =>
    jobs.length === 1 &&
    ifWaiting === undefined &&
    weight >= refused.weight &&
    jobs.every((job) => job.children === null && job.queue === queue && job.maxJobs === maxJobs);
  const similar = isSimilar(refused) ? later.filter(isSimilar) : [];
  if (similar.length === 0) return [];
  const ids = [...new Set(similar.map(({ jobs }) => jobs[0]!.id))];
  const states = await link
    .attempt(link.closed, (signal) => link.engine.states(queue, ids, { signal }))
    .catch(() => []); // on failure, each request is sent separately
  const newIds = new Set(ids.filter((_, index) => states[index] === null));
  return similar.filter(({ jobs }) => newIds.has(jobs[0]!.id));
}
