/** The options of consumers, and their validation into `ConsumerRules`. */
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { LogOptions, Warner } from '../../../core/report.ts';
import type { BackOff } from '../../../core/waiting/index.ts';
import { checkMaxStuck } from '../../../core/waiting/runner.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { checkTtl } from '../../coordination/session.ts';
import { checkLabel } from '../../engine-client/strings.ts';
import type { AppSchema } from '../link.ts';
import { checkFrom, type From } from '../log.ts';
import { PositionTable } from './position-table.ts';

/** The context that a handler gets with each record. */
export interface Delivery {
  /**
   * The number of this attempt, from 1. It is counted per process: the next owner of the partition starts at 1 again,
   * unless the record has crashed its process repeatedly.
   */
  readonly attempt: number;
  /**
   * A signal that aborts when another process may own the partition, when the attempt exceeds `timeoutMs`, or when the
   * consumer has waited `drainMs` for the handler to end.
   */
  readonly signal: AbortSignal;
  /**
   * The fencing token of the partition's owner, higher than that of every earlier owner. Send it to systems that must
   * refuse a former owner.
   */
  readonly token: bigint;
}

/** The context that a handler gets with each record when the option `database` is set. */
export interface DeliveryIn extends Delivery {
  /** Runs statements in the transaction that also stores the position. */
  readonly query: Query;
}

/** The record that a failure belongs to. */
export interface FailedRecord {
  readonly stream: string;
  readonly group: string;
  readonly id: string;
  readonly partition: number;
  readonly offset: number;
  readonly attempt: number;
  /** Whether the record becomes a dead letter. */
  readonly isDead: boolean;
}

/** Options of `consume`. */
export interface ConsumeOptions extends LogOptions {
  /**
   * Where a new group starts. A group that has a position continues from there, and `'end'` skips nothing in a
   * partition that was added later. @defaultValue `'start'`
   */
  readonly from?: From;
  /**
   * How many keys this process handles at once. Keys take turns; with 1, records run in the order of their offsets,
   * except that other keys overtake a record that has failed. Records without a key count as one key in each partition.
   *
   * In a projection with `concurrency: 1`, other keys wait for the first three retries. With `database`, no record
   * overtakes another of its partition.
   *
   * @defaultValue 16
   */
  readonly concurrency?: number;
  /**
   * How many times a record may fail before it becomes a dead letter and the next record of its key proceeds. With
   * `Infinity`, no record is skipped. Repeated crashes of the process during a record count as failures; without this
   * option, five crashes make a dead letter. A `RetryLaterError` never counts.
   *
   * If you set this option below 4, it still takes four crashes to make a dead letter.
   *
   * @defaultValue 150, which with the default backoff outlasts an outage of an hour
   */
  readonly maxAttempts?: number;
  /**
   * The initial backoff between attempts, in milliseconds. It doubles with each further attempt.
   *
   * @defaultValue 1000
   */
  readonly backoffMs?: number;
  /** The maximum backoff between attempts, in milliseconds. @defaultValue 60000, or `backoffMs` if that is more */
  readonly maxBackoffMs?: number;
  /**
   * How long an attempt may take, in milliseconds. After that time the handler's signal aborts, and the attempt counts
   * as failed.
   *
   * @defaultValue `Infinity`
   */
  readonly timeoutMs?: number;
  /**
   * How long a handler that ignores its aborted signal keeps its key, in milliseconds. Then the next attempt may run
   * concurrently with it. May be `Infinity`. A handler in a transaction is rolled back instead.
   *
   * @defaultValue ten times `timeoutMs`, and at least 600000
   */
  readonly maxStuckMs?: number;
  /**
   * What to do when retention has removed unread records. `stop`: the partition waits for `seek`. `skip`: it continues
   * after the gap. Both report the loss.
   *
   * @defaultValue `'stop'`
   */
  readonly whenTrimmed?: 'stop' | 'skip';
  /** How long partitions stay with a process that died, in milliseconds. @defaultValue 15000 */
  readonly ttlMs?: number;
  /** How long `close`, `pause`, `seek` and a rebalance wait for handlers, in milliseconds. @defaultValue 8000 */
  readonly drainMs?: number;
  /** This consumer's name in the status of the group. @defaultValue a random name */
  readonly id?: string;
  /**
   * Called with the record for each failed attempt, and without a record for other errors.
   *
   * @defaultValue the `onError` of `Streams`
   */
  readonly onError?: ((error: unknown, record?: FailedRecord) => void) | undefined;
}

/**
 * Options of `consume` for exactly-once handling. With these options, `concurrency` is the number of partitions that
 * are handled at once, and defaults to 4. Each of these partitions uses a database connection.
 */
export interface ConsumeInOptions extends ConsumeOptions {
  /** The database to which the handler writes. It may differ from the stream's database. */
  readonly database: Database;
  /** The table of positions, which is created if it is missing. @defaultValue `'quorate_stream_positions'` */
  readonly table?: string;
}

/** Where an exactly-once group or projection stores its positions, for a process that only watches it. */
export interface GroupOptions {
  /**
   * The `database` of the consumers. Status and wait calls then query it, and so notice a restore at once.
   *
   * @defaultValue that of a consumer in this process; without one, the engine's copy of the positions is used
   */
  readonly database?: Database;
  /** The `table` of the consumers. @defaultValue `'quorate_stream_positions'` */
  readonly table?: string;
}

/**
 * Creates the position table accessor for exactly-once handling, if the options name a database.
 *
 * @throws InvalidOptionError
 */
export function createPositionTable(options: GroupOptions & LogOptions, app?: AppSchema): PositionTable | undefined {
  const { table = 'quorate_stream_positions' } = options;
  // `database: undefined` must not silently disable exactly-once.
  const hasDatabase = 'database' in options || 'table' in options;
  const qualifier = app?.database === options.database && !table.includes('.') ? app?.qualifier : undefined;
  return hasDatabase ? new PositionTable(options.database!, table, options, qualifier) : undefined;
}

/**
 * The default crash limit. It is lower than the default attempt limit, because each crash takes the whole process down.
 */
const MAX_CRASHES = 5;

/** A consumer's validated options, with defaults applied. */
export interface ConsumerRules extends BackOff, Required<Omit<ConsumeOptions, 'onError' | 'log'>> {
  /** Replaces `maxAttempts` for a record that crashes its process. */
  readonly maxCrashes: number;
  /** `undefined` without `database`. */
  readonly table: PositionTable | undefined;
}

/** Validates a consumer's options and fills in the defaults. @throws InvalidOptionError */
export function resolveConsumerRules(
  options: Partial<ConsumeInOptions>,
  newId: string,
  app?: AppSchema,
  warner?: Warner,
): ConsumerRules {
  const keys =
    'from concurrency maxAttempts backoffMs maxBackoffMs timeoutMs maxStuckMs whenTrimmed ttlMs drainMs id database table onError log';
  checkOptionKeys('consume', options, keys, warner);
  const {
    from = 'start',
    maxAttempts = 150,
    backoffMs = 1000,
    timeoutMs = Infinity,
    drainMs = 8000,
    id = newId,
  } = options;
  const { whenTrimmed = 'stop' } = options;
  const table = createPositionTable(options, app);
  const { concurrency = table === undefined ? 16 : 4, maxBackoffMs = Math.max(60_000, backoffMs) } = options;
  if (!['stop', 'skip'].includes(whenTrimmed))
    throw new InvalidOptionError('whenTrimmed', whenTrimmed, "'stop' or 'skip'");
  return {
    from: checkFrom('from', from),
    concurrency: checkNumber('concurrency', concurrency, { min: 1, max: 10_000 }),
    maxAttempts: maxAttempts === Infinity ? Infinity : checkNumber('maxAttempts', maxAttempts, { min: 1 }),
    maxCrashes: options.maxAttempts ?? MAX_CRASHES,
    backoffMs: checkNumber('backoffMs', backoffMs, { min: 1, integer: false }),
    maxBackoffMs: checkNumber('maxBackoffMs', maxBackoffMs, { min: 1, integer: false }),
    timeoutMs: checkNumber('timeoutMs', timeoutMs, { min: 1, max: Infinity, integer: false }),
    maxStuckMs: checkMaxStuck(options.maxStuckMs, timeoutMs),
    whenTrimmed,
    ttlMs: checkTtl(options),
    drainMs: checkNumber('drainMs', drainMs, { min: 0, max: Infinity, integer: false }),
    id: checkLabel('id', id),
    table,
  };
}
