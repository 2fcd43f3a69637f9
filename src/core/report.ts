/**
 * Delivers warnings and background failures to the user's `onError` or `log`. Without those options they become process
 * warnings, which are throttled so that a recurring problem does not flood the output.
 */
import { callListeners } from './call-listener.ts';
import type { Clock } from './clock.ts';
import { InvalidOptionError } from './errors.ts';
import { toLog, type Log, type Logger } from './log.ts';
import { reasonOf } from './reason.ts';
import { systemClock } from './system.ts';
import type { WarningCode } from './warning-codes.ts';

/** The option `log`, which says where warnings go. */
export interface LogOptions {
  /**
   * Receives warnings, and also background failures if there is no `onError`: pino, winston, `console` or a function.
   * Without `log` and `onError`, repeated warnings about dead jobs or dead letters are replaced by a count within 10 s.
   * An unknown option passed to a method, such as `queue.add`, is reported once to that object's `log`.
   *
   * @defaultValue none: warnings are emitted as process warnings
   */
  readonly log?: Logger | undefined;
}

/** Where background failures are reported: to `onError` if given, else to `log` if given, else as process warnings. */
export interface ReportOptions extends LogOptions {
  /** Called with each background failure. @defaultValue none: failures go to `log` */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** Reports a failure. Never throws. */
export type Report<Details extends readonly unknown[] = []> = (error: unknown, ...details: Details) => void;

/** The minimum interval between two warnings of the same kind. */
const REPEAT_AFTER_MS = 60_000;
/**
 * Warnings about permanent failures, such as dead jobs, are counted when the throttle suppresses them. The count is
 * printed this long after the first suppressed warning.
 */
const SUMMARY_AFTER_MS = 10_000;
/** The maximum number of distinct warning kinds that a throttle tracks. The oldest is evicted first. */
const MAX_KINDS = 100;

type ReporterOptions<Details extends readonly unknown[]> = LogOptions & {
  readonly onError?: ((error: never, ...details: Details) => void) | undefined;
  readonly clock?: Clock | undefined;
};
type FieldsOf<Details extends readonly unknown[]> = (...details: Details) => Readonly<Record<string, unknown>>;

/**
 * Sends the warnings and background failures of one part to its `log` or `onError`. A part creates one, and passes it
 * to its inner parts.
 *
 * @typeParam Details - the arguments that `onError` gets after the error
 */
export class Reporter<Details extends readonly unknown[] = []> implements Warner {
  readonly options: ReporterOptions<Details>;
  readonly #log: Log | undefined;
  #isFirst: ((kind: string, now: number) => boolean) | undefined;

  /** @throws InvalidOptionError for an invalid `log` */
  constructor(options: ReporterOptions<Details>) {
    this.options = options;
    this.#log = resolveLogOption(options);
  }

  /**
   * The reporter of a component with options of its own, such as a worker, with this one's `onError` and `log` as
   * defaults. A component with its own `log` does not inherit `onError`.
   */
  inherit<Own extends readonly unknown[] = []>(this: Reporter, options: ReporterOptions<Own>): Reporter<Own> {
    const { clock, log, onError } = this.options;
    if (options.log !== undefined) return new Reporter({ clock, log: options.log, onError: options.onError });
    return new Reporter<Own>({ clock, log, onError: options.onError ?? (onError as never) });
  }

  warn(code: WarningCode, message: string): void {
    const log = this.#log;
    if (log !== undefined) callListeners(() => log('warn', message, { code }));
    else if (isFirstOccurrence(message, 0)) warnProcess(message, { code });
  }

  warnOnce(code: WarningCode, kind: string, describe: () => string = () => kind): void {
    if (this.#log === undefined) {
      if (isFirstOccurrence(kind, 0)) warnProcess(describe(), { code });
    } else if ((this.#isFirst ??= createThrottle(Infinity))(kind, 0)) this.warn(code, describe());
  }

  /**
   * Creates the function that reports one kind of background failure.
   *
   * @param event - a constant string that says what failed
   * @param fieldsOf - converts the extra arguments of `onError` to log fields, which must contain no secrets.
   *   `isDead: true` marks work that failed permanently. Such failures are counted even while warnings are throttled.
   */
  failures(event: string, fieldsOf?: FieldsOf<Details>): Report<Details> {
    const [onError, log] = [resolveOnError(this.options), this.#log];
    if (onError) return (error, ...details) => callListeners(() => onError(error as never, ...details));
    if (log === undefined) return reportAsWarnings(this.options.clock ?? systemClock, event, fieldsOf);
    return (error, ...details) => callListeners(() => log('error', event, { ...fieldsOf?.(...details), error }));
  }
}

/** The side of a {@link Reporter} that an inner part needs if it only warns. */
export interface Warner {
  /** Warns through `log`. Without one, each message becomes a process warning once. */
  warn(code: WarningCode, message: string): void;
  /**
   * Warns only the first time for each `kind`, on a path that repeats.
   *
   * @param describe - builds the message, which is `kind` by default
   */
  warnOnce(code: WarningCode, kind: string, describe?: () => string): void;
}

/** Emits process warnings, for a primitive that has no `log` option. */
export const processWarner: Warner = /* @__PURE__ */ new Reporter({});

/** Reports failures as process warnings, at most once a minute for each kind. */
function reportAsWarnings<Details extends readonly unknown[]>(
  clock: Clock,
  event: string,
  fieldsOf?: FieldsOf<Details>,
): Report<Details> {
  const shouldWarn = createThrottle(REPEAT_AFTER_MS);
  let deadCount = 0;
  const printSummary = (): void => {
    warnProcess(`${event}: ${deadCount} more are dead; set onError or log to see each`, {});
    deadCount = 0;
  };
  return (error, ...details) => {
    const kind = kindOf(error);
    const logFields = fieldsOf?.(...details) ?? {};
    const isDead = logFields['isDead'] === true;
    if (!shouldWarn(isDead ? `dead ${kind}` : kind, clock.now())) {
      if (isDead && deadCount++ === 0) clock.after(SUMMARY_AFTER_MS, printSummary);
      return;
    }
    const fields = Object.entries(logFields).map(([name, value]) => `${name}: ${reasonOf(value)}`);
    warnOfFailure(fields.length === 0 ? event : `${event} (${fields.join(', ')})`, error);
  };
}

/** Failures of the same kind share a throttle. */
function kindOf(error: unknown): string {
  const { code } = Object(error) as { readonly code?: unknown };
  return typeof code === 'string' ? code : reasonOf(error).replace(/\d+/g, '');
}

function warnOfFailure(event: string, error: unknown): void {
  const { code, stack } = Object(error) as { readonly code?: unknown; readonly stack?: string };
  const details = typeof code === 'string' ? { code } : { ...(stack !== undefined && { detail: stack }) };
  warnProcess(`${event}: ${reasonOf(error)}`, details);
}

/** Creates a throttle that returns true at most once every `ms` milliseconds for each kind. */
function createThrottle(ms: number): (kind: string, now: number) => boolean {
  const lastAllowedAt = new Map<string, number>();
  return (kind, now) => {
    if (now - (lastAllowedAt.get(kind) ?? -Infinity) < ms) return false;
    lastAllowedAt.delete(kind);
    if (lastAllowedAt.size === MAX_KINDS) lastAllowedAt.delete(lastAllowedAt.keys().next().value!);
    lastAllowedAt.set(kind, now);
    return true;
  };
}

/** Deduplicates the process warnings of all reporters. */
let isFirstOccurrence = /* @__PURE__ */ createThrottle(Infinity);

/** Resets the deduplication of process warnings, for tests that share a process. */
export function resetWarnings(): void {
  isFirstOccurrence = createThrottle(Infinity);
}

/** Adapts the option `log` to a {@link Log}. @throws InvalidOptionError */
export function resolveLogOption({ log }: LogOptions): Log | undefined {
  return log === undefined ? undefined : toLog(log);
}

/** Returns the option `onError`. Any other value than a function would hide failures. @throws InvalidOptionError */
export function resolveOnError<Listener>({
  onError,
}: {
  readonly onError?: Listener | undefined;
}): Listener | undefined {
  if (onError === undefined || typeof onError === 'function') return onError;
  throw new InvalidOptionError('onError', onError, 'a function');
}

function warnProcess(message: string, details: { readonly code?: string; readonly detail?: string }): void {
  const { process, console } = globalThis as { readonly process?: Partial<NodeJS.Process>; readonly console: Console };
  if (process?.emitWarning) process.emitWarning(message, { type: 'QuorateWarning', ...details });
  else console.warn(`QuorateWarning: ${message}`);
}
