/**
 * The commands and queries of the embedded job engine's replicated state. A worker leases jobs with `claim`, reports on
 * them with `settle`, or does both at once with `exchange`.
 */
import { checkNumber } from '../../../core/options.ts';
import { defineBuiltInState } from '../../../replication/state/define.ts';
import { isExemptFromDedup } from '../engine-parts.ts';
import { MAX_BATCH } from '../engine.ts';
import type {
  CancelMode,
  Claim,
  JobLimits,
  JobState,
  NewJob,
  ScheduleChange,
  Settlement,
  UpsertedJob,
} from '../engine.ts';
import { claimJobs, nextInMs, readStalls, type ClaimScope } from './claim.ts';
import { isCancelled } from './history.ts';
import { pageOf, pageOfDelayed, pageOfKey } from './lists.ts';
import { changesRetention, dropOversizedResult, enforceQuota, usageOf } from './quota.ts';
import { bytesOf, countsOf, outcomesOf, expiredJobs, toWireJob, type WireJob, type SweepRule } from './read.ts';
import {
  collections,
  firstRow,
  indexKey,
  rowAt,
  rowOf,
  PAYLOADS,
  prefixRange,
  type ReadableState,
  type Row,
  type Topic,
  type WritableState,
} from './rows.ts';
import { dueSchedules, listSchedules, schedulesOf, setSchedule } from './schedules.ts';
import { JobWriter } from './write.ts';

/** The size limit of an embedded job engine. */
export interface JobsLimits {
  /**
   * The limit on the total size of all jobs, including finished ones, in bytes; at most 2 GiB. A job counts as the
   * length of its strings plus about 300 bytes. At the limit, the oldest done or cancelled jobs are evicted, except
   * those that an explicit `keep` covers. If none is left, `add` rejects with `queue-full`, but workers keep
   * running. Queues that hold less than a sixteenth of the limit share a reserve of another eighth.
   *
   * The leader's limit applies, so give all members the same value. Allow a heap of four times this size: a member
   * has a second copy of the data while it receives a snapshot.
   *
   * @defaultValue 2 GiB. With `openJobs`: about a quarter of the Node.js heap limit, up to 2 GiB.
   */
  readonly maxBytes?: number;
}

/** The process-local settings that a member's commands use. */
interface Settings extends JobsLimits {
  /** The time since the current leader was elected. @defaultValue infinite */
  readonly msSinceElection?: () => number;
}

const MAX_BYTES = 2 * 1024 ** 3;

/** A command's result is limited to 16 KiB. */
const MAX_RESULT_BYTES = 16_000;

/** What a claim returns: its jobs, or only their numbers if they are too large for a result. */
export type ClaimResult = { readonly nextInMs: number | null } & (
  | { readonly jobs: readonly WireJob[] }
  | { readonly numbers: readonly number[] }
);

/** The state of an embedded engine. */
export type JobsState = ReturnType<typeof jobsState>;

/**
 * Defines the replicated state. Its `queryReadSets` lists the only collections that those queries read.
 *
 * @throws InvalidOptionError
 */
// eslint-disable-next-line @typescript-eslint/explicit-module-boundary-types -- it is inferred from the functions
export function jobsState({ maxBytes = MAX_BYTES, msSinceElection = () => Infinity }: Settings = {}) {
  checkNumber('maxBytes', maxBytes, { min: 1, max: MAX_BYTES });
  const scopeOf = ({ context }: ReadableState, queue: string, limits: JobLimits): ClaimScope => {
    return { queue, limits, leaderSince: context.time - Math.floor(msSinceElection()) };
  };
  const settle = (writer: JobWriter, queue: string, settlements: readonly Settlement[]) =>
    settlements.map((settlement) => settleJob(writer, queue, settlement, maxBytes));
  const changeSchedule = withWriter((writer, queue: string, change: ScheduleChange) => {
    if ((writer.state.schedules.get(indexKey(queue, change.name)) ?? null) !== change.expected) return false;
    addJobs(writer, change.jobs, maxBytes);
    setSchedule(writer, queue, change);
    return true;
  });
  const definition = defineBuiltInState(
    collections,
    {
      ...commands,
      add: withWriter((writer, jobs: readonly NewJob[]) => addJobs(writer, jobs, maxBytes)),
      upsert: withWriter((writer, jobs: readonly UpsertedJob[]) => {
        const found = jobs.map((job) => upsertJob(writer, job));
        enforceQuota(writer, maxBytes);
        const ids = found.map((row) => row?.id ?? null);
        return bytesOf(ids) <= MAX_RESULT_BYTES ? { ids } : { numbers: found.map((row) => row?.number ?? null) };
      }),
      settle: withWriter((writer, queue: string, settlements: readonly Settlement[]) =>
        settle(writer, queue, settlements).map(Boolean),
      ),
      changeSchedule,
      /** Previous release: it sends this name for a change with `dueAt`. */
      changeDueSchedule: changeSchedule,
      claim: (state, queue: string, claim: Claim) =>
        claimAndCommit(new JobWriter(state), scopeOf(state, queue, claim.limits), claim, MAX_RESULT_BYTES),
      exchange(state, queue: string, settlements: readonly Settlement[], claim: Claim | null) {
        if (claim === null) return { answers: withWriter(settle)(state, queue, settlements), claimed: null };
        // One writer settles and claims, so a slot that is freed and refilled at once wakes no other worker.
        const writer = new JobWriter(state);
        const answers = settle(writer, queue, settlements);
        const bytes = answers.reduce((sum, answer) => sum + (typeof answer === 'string' ? 1 + answer.length : 1), 0);
        const claimed = claimAndCommit(writer, scopeOf(state, queue, claim.limits), claim, MAX_RESULT_BYTES - bytes);
        return { answers, claimed };
      },
    },
    {
      ...queries,
      usage: (state) => usageOf(state, maxBytes),
      nextInMs: (state, queue: string, limits: JobLimits, claim?: Claim) =>
        changesRetention(state, queue, claim) ? 0 : nextInMs(state, scopeOf(state, queue, limits)),
    },
  );
  const queryReadSets = new Map([
    ['news', ['queues', 'forgotten']],
    ['usage', ['bytes', 'queues', 'finished', 'rows', ...PAYLOADS]],
  ]);
  return { ...definition, queryReadSets } as typeof definition;
}

/** Wraps a command so that it gets a new `JobWriter`, which is committed when the command returns. */
function withWriter<Args extends unknown[], Result>(command: (writer: JobWriter, ...args: Args) => Result) {
  return (state: WritableState, ...args: Args): Result => {
    const writer = new JobWriter(state);
    const result = command(writer, ...args);
    writer.commit();
    return result;
  };
}

function addJobs(writer: JobWriter, jobs: readonly NewJob[], maxBytes: number): boolean[] {
  const added = jobs.map((job) => !writer.state.numbers.has(indexKey(job.queue, job.id)) && (writer.add(job), true));
  enforceQuota(writer, maxBytes);
  return added;
}

/**
 * Adds a job, unless it can be deduplicated against the last waiting job with the same key. `state.lines` holds each
 * key's unstarted jobs in order. Returns that waiting job, or `null`.
 */
function upsertJob(writer: JobWriter, job: UpsertedJob): Row | null {
  const { state } = writer;
  if (state.numbers.has(indexKey(job.queue, job.id))) return null;
  const lastQueued = firstRow(state, state.lines, { ...prefixRange(indexKey(job.queue, job.key!)), reverse: true });
  if (
    lastQueued?.parent !== null ||
    lastQueued.children > 0 ||
    isExemptFromDedup(lastQueued.token, state.meta.get(lastQueued.number))
  ) {
    writer.add(job);
    return null;
  }
  if (job.ifWaiting === 'replace') writer.replace(lastQueued, job);
  return lastQueued;
}

function claimAndCommit(writer: JobWriter, scope: ClaimScope, claim: Claim, maxResultBytes: number): ClaimResult {
  if (changesRetention(writer.state, scope.queue, claim))
    Object.assign(writer.stats(scope.queue), { keepDone: claim.keepDone, keepsDead: claim.keepsDead });
  const { jobs, bytes } = claimJobs(writer, scope, claim);
  writer.commit();
  const payload = bytes <= maxResultBytes ? { jobs } : { numbers: jobs.map(([number]) => number) };
  return { ...payload, nextInMs: nextInMs(writer.state, scope) };
}

function settleJob(writer: JobWriter, queue: string, settlement: Settlement, maxBytes: number): boolean | CancelMode {
  const row = rowOf(writer.state, queue, settlement.id);
  if (row?.claim !== settlement.claim) return false;
  if (row.state !== 'running') return settlement.type !== 'renew';
  return writer.settle(row, dropOversizedResult(writer, queue, settlement, maxBytes));
}

const commands = {
  setPaused: withWriter((writer, queue: string, isPaused: boolean) => {
    writer.stats(queue).isPaused = isPaused;
    writer.wake(queue, 'ready');
  }),
  retry: withWriter((writer, queue: string, ids: readonly string[]) =>
    ids.map((id) => {
      const row = rowOf(writer.state, queue, id);
      return row?.state === 'dead' && (writer.requeueDead(row), true);
    }),
  ),
  runNow: withWriter((writer, queue: string, ids: readonly string[]) =>
    ids.map((id) => {
      const row = rowOf(writer.state, queue, id);
      return row?.state === 'waiting' && (writer.runNow(row), true);
    }),
  ),
  cancel: withWriter((writer, queue: string, ids: readonly string[], mode: CancelMode) =>
    ids.map((id) => {
      const row = rowOf(writer.state, queue, id);
      return row !== undefined && writer.cancel(row, mode);
    }),
  ),
  remove: withWriter((writer, queue: string, ids: readonly string[]) =>
    ids.map((id) => {
      const row = rowOf(writer.state, queue, id);
      return row !== undefined && (writer.remove(row), writer.wake(queue, 'finished'), true);
    }),
  ),
  /** Previous release: its leader needs the last argument, or it answers only with a number. */
  sweep: withWriter((writer, queue: string, rule: SweepRule, _withCancelled: true) => {
    const rows = expiredJobs(writer.state, queue, rule, MAX_BATCH);
    const cancelled = rows.filter(({ number }) => isCancelled(writer.state, number)).length;
    for (const row of rows) writer.remove(row);
    return { removed: rows.length, cancelled };
  }),
};

const queries = {
  /** The jobs among `numbers` that still belong to `claim`. */
  claimed: (state: ReadableState, claim: string, numbers: readonly number[]): WireJob[] =>
    numbers
      .filter((number) => state.rows.has(number) && rowAt(state, number).claim === claim)
      .map((number) => toWireJob(state, number)),
  ids: (state: ReadableState, numbers: readonly (number | null)[]): (string | null)[] =>
    numbers.map((number) => (number !== null && state.rows.has(number) ? rowAt(state, number).id : null)),
  get(state: ReadableState, queue: string, id: string): WireJob | null {
    const number = state.numbers.get(indexKey(queue, id));
    return number === undefined ? null : toWireJob(state, number);
  },
  states: (state: ReadableState, queue: string, ids: readonly string[]): (JobState | null)[] =>
    ids.map((id) => rowOf(state, queue, id)?.state ?? null),
  page: pageOf,
  pageOfDelayed,
  pageOfKey,
  stalls: readStalls,
  childOutcomes: outcomesOf,
  counts: countsOf,
  hasOutdated: (state: ReadableState, queue: string, rule: SweepRule) => expiredJobs(state, queue, rule, 1).length > 0,
  queues({ queues }: ReadableState): string[] {
    const names: string[] = [];
    for (const name of queues.keys()) if (names.push(name) === MAX_BATCH) break;
    return names;
  },
  schedules: schedulesOf,
  listSchedules,
  dueSchedules,
  /**
   * A change marker for watchers of a queue's topic. A missing queue uses `forgotten`, the count of deleted queues, so
   * the marker changes even if the queue was created and deleted between two reads.
   */
  news: ({ queues, forgotten }: ReadableState, queue: string, topic: Topic): number =>
    queues.get(queue)?.[topic] ?? -1 - forgotten.value,
};
