import type { Clock } from '../../../core/clock.ts';
import { DURATIONS_MS } from '../../../core/durations.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { recorder, whenEnded, type Call, type CommonMiddleware } from '../middleware.ts';

/** The counters of {@link callMetrics} for one method. */
export interface MethodMetrics {
  /** The number of in-flight calls. */
  readonly running: number;
  /** Calls that have ended. */
  readonly calls: number;
  /** The number of failed calls for each error code. */
  readonly errors: Readonly<Record<string, number>>;
  /** The total duration of all ended calls, in milliseconds. */
  readonly totalMs: number;
  /**
   * A cumulative histogram: for each duration in {@link DURATIONS_MS}, the number of calls that took at most that long.
   */
  readonly within: readonly number[];
}

/** The limit on distinct error codes, since servers can send any. Further codes count as `other`. */
const MAX_CODES = 64;

/** Middleware that counts calls. Made by {@link callMetrics}. */
export interface CallMetrics extends CommonMiddleware {
  /** Returns the counters so far, by `service/method`. */
  status(): Readonly<Record<string, MethodMetrics>>;
}

class Counts {
  running = 0;
  calls = 0;
  totalMs = 0;
  readonly errors = new Map<string, number>();
  /** The number of calls in each duration bucket, not cumulative. */
  readonly durations = new Float64Array(DURATIONS_MS.length + 1);

  add(ms: number, code: string, error: unknown): void {
    this.running--;
    this.calls++;
    this.totalMs += ms;
    let bucket = 0;
    while (ms > DURATIONS_MS[bucket]!) bucket++;
    this.durations[bucket]!++;
    if (error === undefined) return;
    const label = this.errors.has(code) || this.errors.size < MAX_CODES ? code : 'other';
    this.errors.set(label, (this.errors.get(label) ?? 0) + 1);
  }

  snapshot(): MethodMetrics {
    const { running, calls, totalMs } = this;
    let sum = 0;
    const within = DURATIONS_MS.map((_, bucket) => (sum += this.durations[bucket]!));
    return { running, calls, totalMs, errors: Object.fromEntries(this.errors), within };
  }
}

/**
 * Middleware that counts the calls, errors and durations of each method, on servers and clients. Read the counters with
 * `status()`.
 */
export function callMetrics(options: { readonly clock?: Clock } = {}): CallMetrics {
  const clock = checkOptionKeys('callMetrics', options, 'clock').clock ?? systemClock;
  const methods = new Map<string, Counts>();
  const countsOf = ({ service, method }: Call): Counts =>
    methods.getOrInsertComputed(`${service}/${method}`, () => new Counts());
  const middleware: CommonMiddleware = (next) => {
    let counts: Counts | undefined; // each method has its own chain of handlers
    return (input, call) => {
      const methodCounts = (counts ??= countsOf(call));
      const start = clock.now();
      methodCounts.running++;
      return whenEnded(
        call,
        () => next(input, call),
        (code, error) => methodCounts.add(clock.now() - start, code, error),
      );
    };
  };
  const status = (): Readonly<Record<string, MethodMetrics>> =>
    Object.fromEntries(Array.from(methods, ([name, counts]) => [name, counts.snapshot()]));
  return Object.assign(recorder(middleware), { status });
}
