/**
 * Retry schedules and failure handling for messages that could not be sent. In the public API, a "pause" is the backoff
 * delay before a retry.
 */
import { callListeners } from '../../../core/call-listener.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber } from '../../../core/options.ts';
import { type Report, type ReportOptions, Reporter } from '../../../core/report.ts';
import { decideRetry } from '../../../core/waiting/retry-decision.ts';
import type { MessageTable, StoredMessage } from './message-table.ts';
import type { FailingMessage } from './message.ts';

/** What happens when messages fail. */
export interface FailureOptions {
  /**
   * The backoff after each failure of a message, in milliseconds. The last delay repeats for further failures.
   *
   * A `Retry-After` header lengthens the delay, up to an hour.
   *
   * @defaultValue 1 s at first, doubling up to 10 minutes; jitter shortens each delay by up to half
   */
  readonly pausesMs?: Pauses;
  /**
   * How many times a message must fail before `onAlarm` is called.
   *
   * @defaultValue 10, which takes about 6 minutes with the default backoff
   */
  readonly alarmAfter?: number;
  /**
   * Called for a message that fails too often. The message is still retried until you intervene.
   *
   * @defaultValue none: each failure goes to `onError` or `log`
   */
  readonly onAlarm?: (message: FailingMessage) => void;
}

/** The keys of {@link FailureOptions}. */
export const FAILURE_KEYS = 'pausesMs alarmAfter onAlarm';

/** The default retry backoff. */
export const BACK_OFF = { backoffMs: 1000, maxBackoffMs: 600_000 };

/** Creates a failure handler that retries messages indefinitely, with increasing backoff. @throws InvalidOptionError */
export function createFailureHandler(
  table: MessageTable,
  options: FailureOptions & ReportOptions,
): (message: StoredMessage, error: unknown) => Promise<void> {
  const { pausesMs, alarmAfter = 10, onAlarm } = options;
  if (pausesMs !== undefined) checkRetryDelays('pausesMs', pausesMs);
  checkNumber('alarmAfter', alarmAfter, { min: 1 });
  const report = failureReporter(table, options, 'is sent again later');
  return async (message, error) => {
    const { backoffMs } = decideRetry(error, message.attempts + 1, { ...BACK_OFF, pausesMs });
    const failed = await table.postpone(message, backoffMs, error);
    if (onAlarm === undefined) report(error, failed);
    else if (failed.attempts >= alarmAfter) callListeners(() => onAlarm(failed));
  };
}

/**
 * Creates the reporter for failed messages, used when there is no `onAlarm`.
 *
 * @param consequence - what happens to the message next
 */
export function failureReporter(
  table: MessageTable,
  options: ReportOptions,
  consequence: string,
): Report<[FailingMessage]> {
  const event = `a message of ${table.name} failed, and ${consequence}`;
  const fieldsOf = ({ id, attempts }: FailingMessage) => ({ id, attempts });
  return new Reporter<[FailingMessage]>({ ...options, clock: table.database.clock }).failures(event, fieldsOf);
}

export const [SECOND, MINUTE, HOUR] = [1000, 60_000, 3_600_000];

/** How long to wait after the first failure, after the second one and so on, in milliseconds. */
export type Pauses = readonly number[];

/** Retry schedules that other services publish for their notifications. Use them as a starting point. */
export const publishedPauses = {
  /** WeChat Pay's schedule: 15 retries over a day. */
  weChatPay: [
    ...[15 * SECOND, 15 * SECOND, 30 * SECOND, 3 * MINUTE, 10 * MINUTE, 20 * MINUTE, 30 * MINUTE, 30 * MINUTE],
    ...[30 * MINUTE, HOUR, 3 * HOUR, 3 * HOUR, 3 * HOUR, 6 * HOUR, 6 * HOUR],
  ],
  /** Svix's schedule: 7 retries over 28 hours. */
  svix: [5 * SECOND, 5 * MINUTE, 30 * MINUTE, 2 * HOUR, 5 * HOUR, 10 * HOUR, 10 * HOUR],
} as const satisfies Readonly<Record<string, Pauses>>;

/** Validates a retry schedule. @throws InvalidOptionError */
export function checkRetryDelays(option: string, pauses: Pauses): Pauses {
  const isPause = (ms: number): boolean => ms >= 0 && ms <= 1e10;
  const list = [...pauses];
  if (list.length > 0 && list.every(isPause)) return list;
  throw new InvalidOptionError(option, pauses, 'a list of pauses in milliseconds, with at least one item');
}
