import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { type Report, type ReportOptions, type Warner, Reporter } from '../../core/report.ts';
import { systemRandom, systemClock } from '../../core/system.ts';
import { isWorthRepeating, type RepeatOptions, type SessionRetryRules } from './retrying-call.ts';
import { isSessionId } from './session-command.ts';

/**
 * Options of `openSession`.
 *
 * On a `LeaderRoute`, a late answer to an earlier attempt still settles the call. The `repeat` callback decides which
 * errors to retry. If you use it to log failures, end it with `return isWorthRepeating(error)`.
 *
 * A client queues up to 4096 calls (`maxWaiting`). It sends about 6 MiB at a time.
 */
export interface SessionOptions extends RepeatOptions, ReportOptions {
  /** A signal that cancels opening the session. @defaultValue none */
  readonly signal?: AbortSignal | undefined;
  /**
   * The id of the session: 1 to 128 printable ASCII characters. Never reuse it, not even in the same process after a
   * restart. A message id of `quorate/id` is suitable, and shows in a snapshot which process owns the session.
   *
   * @defaultValue 128 random bits
   */
  readonly id?: string;
  /**
   * How many commands the session may send, counted from its oldest unanswered command. If the log's limit is lower,
   * that limit applies.
   *
   * @defaultValue the log's limit
   */
  readonly maxOutstanding?: number;
  /**
   * How many commands may wait to be sent because `maxOutstanding` is reached; more are refused.
   *
   * @defaultValue 4096: waiting commands cost only memory, and a caller that awaits its proposals stays far below this
   * limit
   */
  readonly maxWaiting?: number;
  /**
   * Whether an idle session is kept alive. It then sends 20 commands per session timeout: by default, one every three
   * minutes.
   *
   * @defaultValue `false`: an idle client sends nothing. Its session expires after the session timeout, by default one
   * hour, and its next command opens it again
   */
  readonly keepAlive?: boolean;
}

/** {@link SessionOptions} after validation, with the defaults filled in. */
export interface ResolvedOptions {
  readonly id: string;
  readonly rules: SessionRetryRules;
  readonly signal: AbortSignal | undefined;
  readonly maxOutstanding: number;
  readonly maxWaiting: number;
  readonly keepAlive: boolean;
  readonly report: Report;
  readonly reporter: Warner;
}

const OPTION_KEYS =
  'clock random minPauseMs maxPauseMs callTimeoutMs repeat signal id maxOutstanding maxWaiting keepAlive onError log';

/**
 * Validates the options of `openSession` and fills in the defaults.
 * @throws InvalidOptionError
 */
export function resolveOptions(options: SessionOptions): ResolvedOptions {
  checkOptionKeys('openSession', options, OPTION_KEYS);
  const { random = systemRandom, repeat = isWorthRepeating, keepAlive = false, signal } = options;
  const { id = randomId(random) } = options;
  if (!isSessionId(id)) throw new InvalidOptionError('id', id, '1 to 128 printable ASCII characters without spaces');
  const minPauseMs = checkNumber('minPauseMs', options.minPauseMs ?? 20, { min: 1, integer: false });
  const maxPauseMs = options.maxPauseMs ?? Math.max(1000, minPauseMs);
  checkNumber('maxPauseMs', maxPauseMs, { min: 1, integer: false });
  const maxOutstanding = checkNumber('maxOutstanding', options.maxOutstanding ?? Number.MAX_SAFE_INTEGER, { min: 1 });
  const maxWaiting = checkNumber('maxWaiting', options.maxWaiting ?? 4096, { min: 0 });
  const callTimeoutMs = checkTimeout(options.callTimeoutMs);
  const clock = options.clock ?? systemClock;
  const rules = { clock, random, repeat, minPauseMs, maxPauseMs, callTimeoutMs };
  const reporter = new Reporter(options);
  const report = reporter.failures('a session could not be kept alive');
  return { id, rules, signal, maxOutstanding, maxWaiting, keepAlive, reporter, report };
}

/** Validates the timeout. Timers do not support delays above 2^31 - 1 ms. */
function checkTimeout(callTimeoutMs: number | undefined): number {
  if (callTimeoutMs === undefined) return Infinity;
  return checkNumber('callTimeoutMs', callTimeoutMs, { min: 1, max: 2 ** 31 - 1, integer: false });
}

function randomId(random: () => number): string {
  const words = Array.from({ length: 4 }, () => Math.floor(random() * 2 ** 32));
  return words.map((word) => word.toString(16).padStart(8, '0')).join('');
}
