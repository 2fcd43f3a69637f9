/** Background polling for metrics that need a query to a storage engine, such as the number of jobs in each queue. */
import type { Clock } from '../../../core/clock.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { type ReportOptions, Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { checkSignal, sleepInBackground, withTimeout } from '../../../core/waiting/index.ts';
import { outsideTrace } from '../../../host/requests/traced.ts';
import { gauge, type Metric } from '../metric.ts';

/** Options of `appMetrics`, `jobMetrics` and `streamMetrics`. `onError` and `log` get the reason when a count fails. */
export interface CountingOptions extends ReportOptions {
  /** The interval between counts, in milliseconds. @defaultValue 10000 */
  readonly everyMs?: number;
  /** A signal that stops the background counting. @defaultValue none: counting stops when the engine is closed */
  readonly signal?: AbortSignal;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

export const COUNTING_KEYS = 'everyMs signal clock onError log';

/** A periodic background query that counts items, such as jobs, for a collector. */
interface CountingTask<Counts> {
  /** The name of the public function, for errors about its options. */
  readonly functionName: string;
  /** The name of the counted items in messages, such as `jobs`. */
  readonly label: string;
  readonly engine: string;
  readonly count: (signal: AbortSignal) => Promise<Counts>;
  /** Returns a minimum interval, so that expensive counts run less often. */
  readonly minPauseMs?: (counts: Counts) => number;
}

const COUNT_TIMEOUT_MS = 20_000;

/**
 * Runs `count` periodically in the background and caches the result, because a scrape is synchronous and cannot wait
 * for a query to the storage engine.
 *
 * @returns a function that returns the latest counts, or `null` if the count failed or is stale
 * @throws InvalidOptionError
 */
export function countInBackground<Counts>(
  { functionName, label, engine, count, minPauseMs }: CountingTask<Counts>,
  options: CountingOptions,
): () => (Counts & { readonly ageMs: number }) | null {
  checkOptionKeys(functionName, options, COUNTING_KEYS);
  const everyMs = checkNumber('everyMs', options.everyMs ?? 10_000, { min: 1, integer: false });
  const [clock, signal] = [options.clock ?? systemClock, checkSignal(options.signal)];
  const report = new Reporter(options).failures(
    `the ${label} on ${engine} cannot be counted, and their metrics are missing`,
  );
  const timeoutOptions = { clock, signal, what: engine, timeoutMs: COUNT_TIMEOUT_MS, letsProcessExit: true };
  let lastCount: { readonly counts: Counts; readonly at: number } | null = null;
  let intervalMs = everyMs;
  const run = async (): Promise<void> => {
    for (;;) {
      try {
        lastCount = { at: clock.now(), counts: await withTimeout(timeoutOptions, count) };
        intervalMs = Math.max(everyMs, minPauseMs?.(lastCount.counts) ?? 0);
      } catch (error) {
        if (signal?.aborted === true || isQuorateError(error, 'closed')) throw error;
        lastCount = null;
        report(error);
      }
      await sleepInBackground(clock, intervalMs, signal);
    }
  };
  outsideTrace(run).catch(() => (lastCount = null));
  return () => {
    const ageMs = lastCount === null ? Infinity : clock.now() - lastCount.at;
    // Discard stale counts. Every count finishes or times out sooner than this, unless the process was frozen.
    return ageMs > intervalMs + 2 * COUNT_TIMEOUT_MS ? null : { ...lastCount!.counts, ageMs };
  };
}

/** The gauges that report whether counts are available, and their age. */
export function countingMetrics(label: string): Metric<{ readonly ageMs: number } | null>[] {
  return [
    gauge(`quorate_${label}_up`, `Whether the ${label} could be counted.`, (reading) => reading !== null),
    gauge(
      `quorate_${label}_counts_age_seconds`,
      'The age of the last count.',
      (reading) => reading && reading.ageMs / 1000,
    ),
  ];
}
