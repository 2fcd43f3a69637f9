/** The stored form of a schedule, and its parser. A slot is a time at which the schedule is due. */
import { parseStored } from '../../../core/codec/stored-json.ts';
import { MalformedError, QuorateError } from '../../../core/errors.ts';
import { isCount } from '../../../core/parsing.ts';
import { checkRules, triggerOf, type Definition, type ScheduleDefinition } from './definition.ts';

/** The version of the stored format. */
export const FORMAT = 1;

/**
 * A scheduled run that is overdue by more than this counts as missed. It is long enough that an engine failover does
 * not cause missed runs.
 */
export const GRACE_MS = 30_000;

/**
 * A group of possibly unfinished runs: the last run's slot, and their count. In a coordination store each run has its
 * own entry, with its attempt count and the fencing token of its last attempt.
 */
export type OpenRuns = readonly [slot: number, count: number, attempts?: number, token?: string];

/** A schedule as it is stored, in JSON. Unknown fields are preserved. */
export interface ScheduleRecord {
  readonly format: typeof FORMAT;
  readonly definition: Definition;
  /** When the expression or interval last changed. It produces no slots before this time. */
  readonly since: number;
  /** The next slot, which is a time at which the schedule is due. */
  readonly next: number | null;
  /** The last slot that got a run. */
  readonly last: number | null;
  readonly missed: number;
  readonly skipped: number;
  readonly open: readonly OpenRuns[];
  /** Checksums of former definitions, and when each was replaced. */
  readonly replaced: readonly (readonly [checksum: number, at: number])[];
  /**
   * The checksum of the definition, set when it replaces an earlier one. A match shows that the writer was new enough
   * to answer challenges through `contestedAt`. See `DefinitionContest`.
   */
  readonly defended?: number;
  /**
   * When a process with a different definition challenged the stored one. Any process that still uses the stored
   * definition clears this field.
   */
  readonly contestedAt?: number | undefined;
}

/** The status of a schedule. Times are milliseconds since the Unix epoch. */
export interface ScheduleInfo<Input = unknown> {
  readonly name: string;
  /** The definition, with defaults filled in; `null` if the stored schedule cannot be read. */
  readonly definition: ScheduleDefinition<Input> | null;
  /** The next time at which the schedule is due; `null` if it is never due again. */
  readonly next: number | null;
  /** The last slot (a time at which the schedule was due) that got a run. */
  readonly last: number | null;
  /**
   * How many slots got no run because they were too late. For a cron expression, counting stops at about 1,000 per
   * outage.
   */
  readonly missed: number;
  /** How many slots got no run because earlier runs had not finished. */
  readonly skipped: number;
  /**
   * How long `next` has been due, in milliseconds. Present only beyond 30 seconds: no process runs the schedule, its
   * queue is full, or the workers are behind.
   */
  readonly overdueMs?: number;
  /** Why the stored schedule cannot be read: it is damaged, or a newer version wrote it. */
  readonly problem?: string;
}

/** The largest time that a `Date` can represent. */
const MAX_TIME = 8.64e15;

const isTime = (value: unknown): boolean => isCount(value) && value <= MAX_TIME;
const isPairs = (list: unknown): boolean =>
  Array.isArray(list) && list.every((pair) => Array.isArray(pair) && isTime(pair[0]) && isTime(pair[1]));

/** Parses a stored record, or returns an error with the code `unknown-format` or `malformed`. */
export function readRecord(name: string, text: string): ScheduleRecord | QuorateError {
  let cause: unknown;
  try {
    const record = parseStored(text) as ScheduleRecord;
    const { format, definition, since, next, last, missed, skipped, open, replaced } = record;
    if (isCount(format) && format > FORMAT) {
      const message = `the schedule ${name} is stored in the unknown format ${String(format)}; upgrade quorate in this process`;
      return new QuorateError('unknown-format', message);
    }
    const hasValidNumbers = [since, next === null ? 0 : next, last === null ? 0 : last, missed, skipped].every(isTime);
    if (format === FORMAT && hasValidNumbers && isPairs(open) && isPairs(replaced))
      return { ...record, definition: { ...triggerOf(definition), ...checkRules(definition), ...definition } };
  } catch (error) {
    cause = error;
  }
  return new MalformedError(`the stored schedule ${name} is damaged; define it again to replace it`, { cause });
}

export function scheduleInfoOf<Input>(name: string, text: string, now: number): ScheduleInfo<Input> {
  const record = readRecord(name, text);
  if (record instanceof QuorateError)
    return { name, definition: null, next: null, last: null, missed: 0, skipped: 0, problem: record.message };
  const { definition, next, last, missed, skipped } = record;
  const info = { name, definition: definition as ScheduleDefinition<Input>, next, last, missed, skipped };
  return next !== null && now - next > GRACE_MS ? { ...info, overdueMs: now - next } : info;
}
