/** Encodes and decodes the JSON strings that an engine stores with a job: its input, metadata and outcome. */
import { parseStored, validateStored } from '../../core/codec/stored-json.ts';
import { QuorateError } from '../../core/errors.ts';
import { isError, reasonWithCauses } from '../../core/reason.ts';
import { describeIssues, type StandardSchema } from '../../core/standard-schema.ts';
import { byteLength } from '../../core/utf8.ts';
import { MAX_BATCH, MAX_CALL_BYTES, type JobState, type StoredJob } from './engine.ts';

/** Why an attempt failed. */
export interface JobError {
  readonly name: string;
  /** The error's message, followed by the messages of its causes. */
  readonly message: string;
  readonly code?: string;
  readonly stack?: string;
}

/** The status of a job. Times are milliseconds since the Unix epoch, by the engine's clock. */
export interface JobInfo<Input = unknown, Result = unknown> {
  readonly queue: string;
  readonly id: string;
  readonly state: JobState;
  /** The input as it was added. */
  readonly input: Input;
  readonly key: string | null;
  readonly priority: number;
  /** The number of attempts so far that count toward `maxAttempts`. */
  readonly attempts: number;
  readonly addedAt: number;
  /** When the job is or was due; `null` while it waits for children. */
  readonly runAt: number | null;
  readonly finishedAt: number | null;
  /** What the handler last reported. */
  readonly progress?: unknown;
  /** What the handler returned. */
  readonly result?: Result;
  /** Why the last attempt failed. For a job that is done: why its result was not kept. */
  readonly error?: JobError;
  /** Present if the job was cancelled or removed, and its handler has not stopped yet. */
  readonly isCancelled?: true;
}

/** The JSON in a stored job's `outcome`. */
export interface Outcome {
  readonly result?: unknown;
  readonly error?: JobError | undefined;
  /** How many attempts in a row have lost their lease. Stored only if the queue has a `maxCrashes` limit. */
  readonly crashes?: number | undefined;
  /**
   * For a job that keeps throwing `RetryLaterError`: the time to which the first of those errors postponed it. It is
   * `null` until the second error.
   */
  readonly putOffUntil?: number | null;
}

/** The JSON in a stored job's `meta`. That string is empty if no field is set. */
export interface Meta {
  /** For a job that a schedule added: the time for which it was scheduled. */
  readonly slot?: number;
  /** Set if the job has an explicit id, which protects it from `ifWaiting`, and which a later job may reuse. */
  readonly hasOwnId?: true;
  readonly traceparent?: string;
  /** The `delayMs` of a debounce that has no `maxDelayMs`. */
  readonly debounceMs?: number;
}

const MAX_ERROR_LENGTH = 8192;

/** Parses a stored JSON string; `undefined` if it was never set. */
export function decode(text: string | null): unknown {
  return text === null || text === '' ? undefined : parseStored(text);
}

export function outcomeOf({ outcome }: Pick<StoredJob, 'outcome'>): Outcome {
  return decode(outcome) ?? {};
}

/** Decodes a stored input, and parses it with the schema. @throws QuorateError with code `invalid-input` */
export async function parseInput(schema: StandardSchema | undefined, text: string): Promise<unknown> {
  const input = decode(text);
  if (schema === undefined) return input;
  const result = await validateStored(schema, input);
  if (result.issues === undefined) return result.value;
  throw new QuorateError(
    'invalid-input',
    `the input of the job, read as JSON, fails the schema: ${describeIssues(result.issues)}`,
  );
}

/**
 * The batch weight of strings, scaled so that a batch of weight {@link MAX_BATCH} has at most {@link MAX_CALL_BYTES}.
 */
export function weightOf(...texts: readonly (string | undefined)[]): number {
  const bytes = texts.reduce((sum, text = '') => sum + (text.length < 1024 ? 3 * text.length : byteLength(text)), 0);
  return Math.max(1, (bytes * MAX_BATCH) / MAX_CALL_BYTES);
}

/** The maximum weight of a batch. It is lower for an embedded engine whose transport has small messages. */
export function maxBatchOf(engine: object): number {
  const { roomBytes: maxPayloadBytes = Infinity } = engine as { readonly roomBytes?: number };
  return Math.ceil(MAX_BATCH * Math.min(1, maxPayloadBytes / 2 / MAX_CALL_BYTES)); // leave half for ids and keys
}

/** Serializes a thrown value as an attempt's outcome. Never throws. */
export function serializeFailure(thrown: unknown): string {
  const truncate = (value: unknown): string | undefined =>
    typeof value === 'string' ? value.slice(0, MAX_ERROR_LENGTH) : undefined;
  try {
    const { name, message, code, stack } = Object(thrown) as Readonly<Record<string, unknown>>;
    const joined = (isError(thrown) ? undefined : truncate(message)) ?? reasonWithCauses(thrown);
    const error = {
      name: truncate(name) ?? 'Error',
      message: truncate(joined),
      code: truncate(code),
      stack: truncate(stack),
    };
    return JSON.stringify({ error });
  } catch {
    return serializeFailure('the error cannot be read');
  }
}

/** The error for a job that ended without a result. */
export function failedError(id: string, error: JobError | undefined): QuorateError {
  const cause = error && Object.assign(new Error(error.message), error);
  const message = `the job ${id} has no result: ${error?.message ?? 'it was removed'}`;
  return new QuorateError('job-failed', message, { cause, outcome: 'unknown' });
}

export function infoOf<Input, Result>(job: StoredJob): JobInfo<Input, Result> {
  const { queue, id, state, key, priority, attempts, addedAt, runAt, finishedAt } = job;
  const { result, error } = job.cancelled === undefined ? outcomeOf(job) : {};
  return {
    ...{ queue, id, state, input: decode(job.input) as Input, key, priority, attempts, addedAt, runAt, finishedAt },
    ...(job.progress !== null && { progress: decode(job.progress) }),
    ...(result !== undefined && { result: result as Result }),
    ...(error !== undefined && { error }),
    ...(job.cancelled !== undefined && { isCancelled: true }),
  };
}
