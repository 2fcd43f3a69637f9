/** Turns an input and its options into a validated job that is ready to be added (a draft). */
import type { Clock } from '../../core/clock.ts';
import { isInstance, sharedSymbol } from '../../core/copies.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { checkList, checkNumber } from '../../core/options.ts';
import type { StandardSchema } from '../../core/standard-schema.ts';
import { LIKELY_TIMESTAMP_MS } from '../../core/waiting/retry-decision.ts';
import { checkLabel, encode } from '../engine-client/strings.ts';
import { weightOfJob } from './adder.ts';
import { MAX_BATCH, MAX_TEXT_BYTES, type NewJob } from './engine.ts';
import type { JobsLink } from './link.ts';
import { MAX_MS, type QueueRules } from './rules.ts';
import { parseInput, type Meta } from './values.ts';

/**
 * Options of a job.
 */
export interface JobOptions {
  /**
   * The job's id, up to 255 bytes. While the queue keeps a job with this id, adding another one with the same id does
   * nothing.
   *
   * @defaultValue a new id
   */
  readonly id?: string | undefined;
  /**
   * Jobs with the same key run in the order in which they were added, one at a time. Up to 255 bytes.
   *
   * @defaultValue none
   */
  readonly key?: string | undefined;
  /**
   * The job's priority, from -1000 to 1000. A job with a higher priority starts first, but not before an earlier job of
   * its key.
   *
   * @defaultValue 0
   */
  readonly priority?: number | undefined;
  /** The delay before the job may start, in milliseconds. Later jobs of its key wait behind it. @defaultValue 0 */
  readonly delayMs?: number | undefined;
  /**
   * When the job may start, by the engine's clock: a `Date`, or milliseconds since the Unix epoch. A queue also accepts
   * {@link WithIsoTime | an ISO 8601 string}.
   *
   * @defaultValue at once
   */
  readonly runAt?: Date | number | undefined;
  /**
   * Jobs that must finish before this job starts. Create them with `child` of any queue. They are added together with
   * this job, up to 999 in all.
   *
   * @defaultValue none
   */
  readonly children?: Iterable<JobDraft> | undefined;
}

/**
 * Job options as accepted by a queue's methods, where `runAt` may also be a string.
 *
 * @typeParam Options - the options that have `runAt`
 */
export type WithIsoTime<Options> = Omit<Options, 'runAt'> & {
  /** Like {@link JobOptions.runAt}, or an ISO 8601 time with its offset, such as `2027-07-01T09:00:00Z`. */
  readonly runAt?: Date | number | string | undefined;
};

/**
 * The services needed to create a job. They come from the process, or from the replicated command that adds the job.
 */
type DraftContext = Pick<JobsLink, 'newId' | 'clock'> & {
  /** Set if the queue is known only by its name, so that it may have a schema. */
  readonly isUntyped?: boolean;
};

export const JOB_KEYS = 'id key priority delayMs runAt children';

/** A job that has not been added yet. Made by {@link Queue.child}. */
export class JobDraft {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('JobDraft');
  }

  /** @internal */
  readonly job: NewJob;
  /** Whether the caller chose the job's id. @internal */
  readonly hasOwnId: boolean;
  readonly #schema: StandardSchema | undefined;
  readonly #children: readonly JobDraft[];
  #checked: Promise<unknown> | undefined;

  /** @internal */
  constructor(job: NewJob, hasOwnId: boolean, schema: StandardSchema | undefined, children: readonly JobDraft[]) {
    this.job = job;
    this.hasOwnId = hasOwnId;
    this.#schema = schema;
    this.#children = children;
  }

  /** Validates the inputs of the job and of its children. @internal */
  check(): Promise<unknown> | undefined {
    if (this.#schema === undefined && this.#children.length === 0) return undefined;
    return (this.#checked ??= Promise.all([parseInput(this.#schema, this.job.input), checkAll(this.#children)]));
  }
}

/** Validates the inputs of all drafts against their schemas. @throws QuorateError with code `invalid-input` */
export function checkAll(drafts: readonly JobDraft[]): Promise<unknown> {
  return Promise.all(drafts.flatMap((draft) => draft.check() ?? []));
}

/**
 * Validates a job's options and encodes its input, without adding the job yet.
 *
 * @throws QuorateError with code `not-encodable` or `too-large`; InvalidOptionError
 */
export function createDraft(
  context: DraftContext,
  rules: QueueRules,
  input: unknown,
  options: WithIsoTime<JobOptions>,
  meta?: Meta,
): JobDraft {
  const { id, key, priority = 0, delayMs = 0 } = options;
  const children = options.children === undefined ? [] : checkChildren(options.children);
  if (id !== undefined) meta = { ...meta, hasOwnId: true };
  const isTyped = rules.input === undefined && context.isUntyped !== true;
  const job: NewJob = {
    queue: rules.name,
    id: id === undefined ? context.newId() : checkLabel('id', id),
    key: key === undefined ? null : checkLabel('key', key),
    priority: checkNumber('priority', priority, { min: -1000, max: 1000 }),
    input: input === undefined ? '' : encode('the input', input, MAX_TEXT_BYTES, isTyped),
    meta: meta === undefined ? '' : JSON.stringify(meta),
    delayMs: Math.ceil(checkNumber('delayMs', delayMs, { min: 0, max: MAX_MS, integer: false })),
    runAt: runAtOf(options, context.clock),
    maxJobs: rules.maxJobs,
    children:
      children.length === 0
        ? null
        : { group: context.newId(), jobs: children.map(({ job }) => withNewIds(context, job)) },
  };
  if (job.delayMs >= LIKELY_TIMESTAMP_MS)
    throw new InvalidOptionError('delayMs', delayMs, 'less than 31 years; pass a Unix time as runAt');
  if (job.children !== null && job.delayMs + job.runAt > 0)
    throw new InvalidOptionError('children', children, 'left out with delayMs or runAt; delay the children instead');
  if (weightOfJob(job) > MAX_BATCH) {
    const remedy = 'nested children count too, so add several separate parents, or give each child more work';
    throw new QuorateError('too-large', `a job and its children exceed ${MAX_BATCH} jobs or 4 MiB; ${remedy}`);
  }
  return new JobDraft(job, id !== undefined, rules.input, children);
}

const ISO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/**
 * Whether a number looks like a Unix time in seconds, which has ten digits from 2001 to 2286. Read as milliseconds, it
 * would be in early 1970.
 */
const isInSeconds = (time: number): boolean => time >= 1e9 && time < 1e10;

/** Returns `runAt` in milliseconds, or 0 if it is not set. Throws for a time in seconds, which would start the job at once. */
function runAtOf({ runAt }: WithIsoTime<JobOptions>, clock: Clock): number {
  if (runAt === undefined) return 0;
  const time = typeof runAt === 'string' ? parseTime(runAt) : runAt?.valueOf();
  const ms = checkNumber('runAt', time, { min: 0, max: 2 * MAX_MS, integer: false });
  const nowSeconds = clock.wall() / 1000;
  if (isInSeconds(nowSeconds) && isInSeconds(ms) && ms > nowSeconds)
    throw new InvalidOptionError('runAt', ms, 'in milliseconds since the Unix epoch; multiply seconds by 1000');
  return Math.ceil(ms);
}

function parseTime(text: string): number {
  /* eslint-disable no-restricted-globals -- parsing reads no clock */
  const isRealDay = new Date(text.slice(0, 10)).getUTCDate() === Number(text.slice(8, 10)); // 30 February would roll over
  const ms = Date.parse(text);
  /* eslint-enable no-restricted-globals */
  if (ISO_TIME.test(text) && isRealDay && !Number.isNaN(ms)) return ms;
  throw new InvalidOptionError('runAt', text, 'an ISO 8601 time with its offset, such as 2027-07-01T09:00:00Z');
}

function checkChildren(value: Iterable<JobDraft>): readonly JobDraft[] {
  const children = checkList('children', value, 'results of queue.child()');
  for (const child of children)
    if (!isInstance(child, JobDraft)) throw new InvalidOptionError('a child', child, 'a result of queue.child()');
  return children;
}

/** Copies a job and its children with new ids, since one draft may be the child of several jobs. */
function withNewIds(context: DraftContext, job: NewJob): NewJob {
  const children = job.children && {
    group: context.newId(),
    jobs: job.children.jobs.map((child) => withNewIds(context, child)),
  };
  return { ...job, id: context.newId(), children };
}

/** Splits drafts into batches that an engine accepts in one call. */
export function splitByWeight(drafts: readonly JobDraft[]): JobDraft[][] {
  const batches: JobDraft[][] = [];
  let remaining = 0;
  for (const draft of drafts) {
    const weight = weightOfJob(draft.job);
    if (weight > remaining) {
      batches.push([]);
      remaining = MAX_BATCH;
    }
    remaining -= weight;
    batches.at(-1)!.push(draft);
  }
  return batches;
}
