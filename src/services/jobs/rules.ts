import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { Warner } from '../../core/report.ts';
import { checkSchema, type StandardSchema } from '../../core/standard-schema.ts';
import { checkMaxStuck } from '../../core/waiting/runner.ts';
import { checkName } from '../engine-client/strings.ts';
import type { JobLimits, JobRate } from './engine.ts';

/** How long finished jobs are kept. A kept job can be read, and its id cannot be added again. */
export interface Retention {
  readonly maxAgeMs?: number;
  readonly maxCount?: number;
}

/**
 * Options of {@link Jobs.queue}. Use the same options in every process: each worker follows the options of its own
 * process.
 */
export interface QueueOptions<Schema extends StandardSchema = StandardSchema> {
  /**
   * A Standard Schema, such as one from zod or valibot. It validates each input as it is stored: in `add`, and
   * again before the handler.
   *
   * @defaultValue none
   */
  readonly input?: Schema;
  /**
   * How many attempts a job gets before it is dead. An attempt whose worker crashed counts too. Without this option, a
   * job is also dead after five crashes in a row.
   *
   * @defaultValue 25, which with the default backoff outlasts an outage of an hour
   */
  readonly maxAttempts?: number;
  /**
   * The backoff before the second attempt, in milliseconds, before jitter. It doubles for each further attempt. The
   * actual delay is a random 50 % to 100 % of that value.
   *
   * @defaultValue 1000
   */
  readonly backoffMs?: number;
  /** The maximum backoff between attempts, in milliseconds. @defaultValue 600000, or `backoffMs` if that is more */
  readonly maxBackoffMs?: number;
  /**
   * How long an attempt may take, in milliseconds. Then its signal aborts, and the attempt counts as failed.
   *
   * @defaultValue 3600000
   */
  readonly timeoutMs?: number;
  /**
   * How long a handler that ignores its aborted signal keeps its job's key, in milliseconds. Then the next attempt may
   * run concurrently with it. May be `Infinity`.
   *
   * @defaultValue ten times `timeoutMs`, and at least 600000
   */
  readonly maxStuckMs?: number;
  /** Limits that apply across all workers. @defaultValue none, except that jobs with the same key run one at a time */
  readonly limits?: JobLimits;
  /** How many unfinished jobs the queue may have. `add` refuses more with `queue-full`. @defaultValue 1000000 */
  readonly maxJobs?: number;
  /**
   * How long finished jobs are kept. Workers remove the jobs beyond these limits. When Redis or an embedded engine is
   * full, it evicts done and cancelled jobs sooner, unless you set `keep.done`. `keep.dead` also protects cancelled
   * ones.
   *
   * @defaultValue done jobs for a day, and dead jobs for 30 days, whatever their number
   */
  readonly keep?: { readonly done?: Retention; readonly dead?: Retention };
}

/** The checked options of a queue. */
export interface QueueRules extends Required<Omit<QueueOptions, 'input' | 'keep'>> {
  readonly name: string;
  readonly input: StandardSchema | undefined;
  readonly keep: Readonly<Record<'done' | 'dead', Required<Retention>>>;
  /** Whether the user has set `keep.done`. */
  readonly keepsDone: boolean;
  /** Whether the user has set `keep.dead`. */
  readonly keepsDead: boolean;
  /** How many crashes in a row make a job dead. `Infinity` if `maxAttempts` alone decides. */
  readonly maxCrashes: number;
}

const MAX_CRASHES = 5;

const DAY_MS = 86_400_000;

/** Stands for "forever", but is small enough for every engine to add to a timestamp. */
export const MAX_MS = 36_500 * DAY_MS;

/** Stands for "no limit". */
export const MAX_COUNT = 2 ** 31 - 1;

/** Validates a queue's options and fills in the defaults. @throws InvalidOptionError */
export function resolveQueueRules(name: string, options: QueueOptions, warner?: Warner): QueueRules {
  const keys = 'input maxAttempts backoffMs maxBackoffMs timeoutMs maxStuckMs limits maxJobs keep';
  checkOptionKeys('queue', options, keys, warner);
  const { input, maxAttempts = 25, backoffMs = 1000, timeoutMs = 3_600_000, maxJobs = 1_000_000, keep = {} } = options;
  checkOptionKeys('keep', keep, 'done dead', warner);
  return {
    name: checkName('the name of the queue', name),
    input: input === undefined ? undefined : checkSchema('input', input),
    maxAttempts: checkCount('maxAttempts', maxAttempts, 1),
    maxCrashes: options.maxAttempts === undefined ? MAX_CRASHES : Infinity,
    backoffMs: checkDuration('backoffMs', backoffMs, 0),
    maxBackoffMs: checkDuration('maxBackoffMs', options.maxBackoffMs ?? Math.max(600_000, backoffMs), 0),
    timeoutMs: checkDuration('timeoutMs', timeoutMs, 1),
    maxStuckMs: checkMaxStuck(options.maxStuckMs, timeoutMs),
    limits: resolveLimits(options.limits ?? {}, warner),
    maxJobs: checkCount('maxJobs', maxJobs, 1),
    keep: {
      done: resolveRetention('keep.done', keep.done, DAY_MS, warner),
      dead: resolveRetention('keep.dead', keep.dead, 30 * DAY_MS, warner),
    },
    keepsDone: (keep.done?.maxAgeMs ?? keep.done?.maxCount) !== undefined,
    keepsDead: (keep.dead?.maxAgeMs ?? keep.dead?.maxCount) !== undefined,
  };
}

function checkCount(name: string, value: number, min: number): number {
  return value === Infinity ? MAX_COUNT : checkNumber(name, value, { min, max: MAX_COUNT });
}

/** Checks a duration, and rounds it to whole milliseconds that every engine can store. */
export function checkDuration(name: string, value: number, min: number): number {
  return Math.min(Math.ceil(checkNumber(name, value, { min, max: Infinity, integer: false })), MAX_MS);
}

function resolveRetention(
  name: string,
  options: Retention = {},
  defaultAgeMs: number,
  warner?: Warner,
): Required<Retention> {
  checkOptionKeys(name, options, 'maxAgeMs maxCount', warner);
  const { maxAgeMs = defaultAgeMs, maxCount = Infinity } = options;
  return {
    maxAgeMs: checkDuration(`${name}.maxAgeMs`, maxAgeMs, 0),
    maxCount: checkCount(`${name}.maxCount`, maxCount, 0),
  };
}

function resolveLimits(options: JobLimits, warner?: Warner): JobLimits {
  checkOptionKeys('limits', options, 'concurrency rate keyConcurrency keyRate', warner);
  const { concurrency, rate, keyConcurrency, keyRate } = options;
  return {
    ...(concurrency !== undefined && { concurrency: checkCount('limits.concurrency', concurrency, 1) }),
    ...(rate !== undefined && { rate: resolveRate('limits.rate', rate, warner) }),
    ...(keyConcurrency !== undefined && { keyConcurrency: checkCount('limits.keyConcurrency', keyConcurrency, 1) }),
    ...(keyRate !== undefined && { keyRate: resolveRate('limits.keyRate', keyRate, warner) }),
  };
}

function resolveRate(name: string, options: JobRate, warner?: Warner): JobRate {
  checkOptionKeys(name, options, 'limit windowMs', warner);
  const limit = checkNumber(`${name}.limit`, options.limit, { min: 1, max: 1_000_000 });
  return { limit, windowMs: checkNumber(`${name}.windowMs`, options.windowMs, { min: 1, max: 366 * DAY_MS }) };
}
