/**
 * Algorithms that adapt the limit of a `ConcurrencyLimiter` to the observed latency and dropped calls: `aimd`,
 * `gradient2` and `vegas`.
 */
import { checkNumber, checkOptionKeys, defaultUpTo } from '../../../core/options.ts';
import { systemRandom } from '../../../core/system.ts';
import { LimitSearch } from './limit-search.ts';
import { SampleFilter } from './sample-filter.ts';

/** Measurements of the calls in one window. */
export interface ConcurrencySample {
  /** The average duration of the calls, in milliseconds. */
  readonly rttMs: number;
  /** The highest number of concurrent calls. */
  readonly inFlight: number;
  /** Whether any call was refused or timed out. */
  readonly dropped: boolean;
}

/** Estimates how many concurrent calls a server can handle. */
export interface ConcurrencyAlgorithm {
  /** The current limit on concurrent calls. A fraction is rounded down. */
  readonly limit: number;
  /**
   * Adjusts the limit after a window of calls.
   *
   * @param counts - how many calls the window had, and how many were dropped. `ConcurrencyLimiter` always passes it
   */
  update(sample: ConcurrencySample, counts?: { readonly calls: number; readonly drops: number }): void;
}

/** The initial, minimum and maximum limit. All algorithms take these options. */
export interface LimitRange {
  /** The concurrency limit at the start. @defaultValue 20, or the nearest value from `min` to `max` */
  readonly initial?: number;
  /** The lowest concurrency limit that the algorithm may choose. @defaultValue 20, or `initial` if that is less */
  readonly min?: number;
  /**
   * The highest concurrency limit that the algorithm may choose.
   *
   * @defaultValue 200 (1000 for `vegas`), or `initial` if that is more
   */
  readonly max?: number;
}

/** Validates the initial, minimum and maximum limit, and fills in the defaults. @throws InvalidOptionError */
function checkRange(options: LimitRange, defaultMax = 200): Required<LimitRange> {
  const defaultInitial = Math.max(defaultUpTo(20, options.max), checkNumber('min', options.min ?? 1, { min: 1 }));
  const initial = checkNumber('initial', options.initial ?? defaultInitial, { min: 1 });
  const min = checkNumber('min', options.min ?? Math.min(20, initial), { min: 1, max: initial });
  return { initial, min, max: checkNumber('max', options.max ?? Math.max(defaultMax, initial), { min: initial }) };
}

/** Whether less than half of the limit is in use, so that the sample gives no evidence for raising it. */
function isUnderused(limit: number, { inFlight }: ConcurrencySample): boolean {
  return 2 * inFlight < limit;
}

/** Options of {@link aimd}. */
export interface AimdOptions extends LimitRange {
  /**
   * If the average duration of the calls in a window exceeds this many milliseconds, the limit is lowered, as it is
   * after a dropped call.
   *
   * @defaultValue 5000
   */
  readonly timeoutMs?: number;
}

/**
 * Additive increase, multiplicative decrease: lowers the concurrency limit by 10 % after a window in which a call was
 * dropped (refused or timed out). After any other window that used at least half of the limit, it raises the limit by
 * one. Use it for servers that refuse calls when overloaded.
 *
 * `aimd` adds at most one call a second, so start it near your usual load. It treats calls of over 5 s as overload,
 * unless you raise its `timeoutMs`.
 */
export function aimd(options: AimdOptions = {}): ConcurrencyAlgorithm {
  const { initial, min, max } = checkRange(options);
  checkOptionKeys('aimd', options, 'initial min max timeoutMs');
  const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? 5000, { min: 1, integer: false });
  let limit = initial;
  return {
    get limit() {
      return limit;
    },
    update(sample) {
      if (sample.dropped || sample.rttMs > timeoutMs) limit = Math.max(min, Math.floor(0.9 * limit));
      else if (!isUnderused(limit, sample)) limit = Math.min(max, limit + 1);
    },
  };
}

/** Options of {@link gradient2}. */
export type Gradient2Options = LimitRange;

/** The number of windows in the long-term average. */
const LONG_TERM_WINDOWS = 600;

/**
 * Compares recent latency with its long-term average, and lowers the concurrency limit while latency grows. It also
 * lowers the limit when over 3 % of the calls are refused or time out. While the limit is reached and latency stays
 * flat, the limit grows by up to half at a time. Growth that only adds latency is undone. Use it for servers whose
 * calls vary in duration.
 *
 * It rejects calls to an idle server for minutes after latency multiplies for a reason other than load; a higher `min`
 * limits the loss.
 */
export function gradient2(options: Gradient2Options = {}): ConcurrencyAlgorithm {
  const { initial, min, max } = checkRange(options);
  checkOptionKeys('gradient2', options, 'initial min max');
  let limit = initial;
  let longTermRttMs = 0;
  let windowCount = 0;
  const search = new LimitSearch();
  const filter = new SampleFilter();
  return {
    get limit() {
      return limit;
    },
    update(sample, counts) {
      filter.add(sample, counts);
      if (filter.isDropping) {
        limit = Math.max(min, 0.9 * limit);
        return search.slowDown();
      }
      if (counts && filter.roundRttMs !== undefined)
        limit = Math.min(max, Math.max(min, search.next(limit, filter.roundRttMs, sample.inFlight + 1 > 0.9 * limit)));
      const { recentRttMs } = filter;
      windowCount = Math.min(LONG_TERM_WINDOWS, windowCount + 1);
      longTermRttMs += (sample.rttMs - longTermRttMs) / windowCount;
      // Decay faster after an overload has inflated the average.
      if (longTermRttMs > 2 * recentRttMs) longTermRttMs *= 0.95;
      if (!isUnderused(limit, sample))
        limit = Math.min(max, Math.max(min, Math.min(search.ceiling, nextLimit(limit, longTermRttMs, recentRttMs))));
    },
  };
}

/**
 * Computes the next `gradient2` limit. The target is the current limit plus 4 calls of headroom, with the limit scaled
 * down by up to half if recent latency exceeds 1.5 times the long-term average. The result moves 20% of the way to that
 * target.
 */
export function nextLimit(limit: number, longTermRttMs: number, recentRttMs: number): number {
  const gradient = Math.min(1, Math.max(0.5, (1.5 * longTermRttMs) / recentRttMs));
  return 0.8 * limit + 0.2 * (limit * gradient + 4);
}

/** Options of {@link vegas}. */
export interface VegasOptions extends LimitRange {
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
}

/** The minimum latency is measured again every 15 × limit to 30 × limit windows. */
const [MEASURE_AFTER, MEASURE_SPREAD] = [15, 15];

/**
 * Estimates the server's queue length from latencies and keeps the queue short, as TCP Vegas does. Use it for servers
 * whose calls all take about the same time.
 *
 * From time to time it briefly halves the limit to measure the minimum latency again. Otherwise it would
 * mistake queueing for processing time, and the limit would keep growing.
 *
 * `vegas` mistakes widely varying durations for a queue, and then rejects calls to an idle server.
 */
export function vegas(options: VegasOptions = {}): ConcurrencyAlgorithm {
  const { initial, min, max } = checkRange(options, 1000);
  checkOptionKeys('vegas', options, 'initial min max random');
  const random = options.random ?? systemRandom;
  let limit = initial;
  let minRttMs = Infinity;
  let windowCount = 0;
  const whenToMeasure = (): number => limit * (MEASURE_AFTER + MEASURE_SPREAD * random());
  let measureAt = whenToMeasure();
  /**
   * The rounds left in the current measurement of the minimum latency. A round lasts at least two round trips. The
   * limit is halved for two rounds: the first drains the server's queue, and the second is measured.
   */
  let probeRoundsLeft = 0;
  const filter = new SampleFilter();
  return {
    get limit() {
      return probeRoundsLeft > 0 ? Math.max(1, Math.floor(limit / 2)) : limit;
    },
    update(sample, counts) {
      filter.add(sample, counts);
      const { roundRttMs, isDropping: dropped } = filter;
      // Cancel the measurement, because the filter completes no round while calls are being dropped.
      if (dropped) probeRoundsLeft = 0;
      if (probeRoundsLeft > 0) {
        if (roundRttMs !== undefined && --probeRoundsLeft === 0) minRttMs = roundRttMs;
        return;
      }
      minRttMs = Math.min(minRttMs, roundRttMs ?? Infinity);
      // Keep the limit until the minimum latency is known. A higher limit would add queueing delay to that measurement.
      if (minRttMs === Infinity && !dropped) return;
      if (++windowCount >= measureAt) {
        [windowCount, measureAt, probeRoundsLeft] = [0, whenToMeasure(), 2];
        return;
      }
      const delta = vegasDelta(limit, minRttMs, { ...sample, dropped });
      limit = Math.min(max, Math.max(min, limit + delta));
    },
  };
}

/** How much to change the limit, based on the server's queue length as estimated from the latency. */
function vegasDelta(limit: number, minRttMs: number, sample: ConcurrencySample): number {
  const step = Math.max(1, Math.floor(Math.log10(limit)));
  if (sample.dropped) return -step;
  if (isUnderused(limit, sample)) return 0;
  const queueLength = Math.ceil(limit * (1 - minRttMs / sample.rttMs));
  if (queueLength <= step) return 6 * step;
  if (queueLength < 3 * step) return step;
  return queueLength > 6 * step ? -step : 0;
}
