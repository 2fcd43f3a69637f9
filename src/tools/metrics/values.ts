/** Validates the values that a metric's `read` function returns during a scrape. */
import { InvalidOptionError } from '../../core/errors.ts';
import type { HistogramStatus } from '../../core/histogram.ts';
import type { Metric } from './metric.ts';

/** A numeric string, as database drivers return for counts and sums. */
const DECIMAL = /^\s*[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?\s*$/i;

/** Validates and converts a metric's value. Returns `undefined` for a nullish value. @throws InvalidOptionError */
export function checkedValue(
  { type, name }: Pick<Metric, 'type' | 'name'>,
  value: unknown,
): number | HistogramStatus | undefined {
  if (value === null || value === undefined) return undefined;
  checkNotPromise(name, value);
  if (type === 'histogram') return checkedHistogram(name, value);
  const isNumeric = typeof value === 'string' ? DECIMAL.test(value) : /^(?:number|bigint|boolean)$/.test(typeof value);
  if (!isNumeric) throw new InvalidOptionError(name, value, 'a number');
  if (type === 'gauge' || Number(value) >= 0) return Number(value);
  throw new InvalidOptionError(name, value, '0 or more; use a gauge for a number that can fall');
}

/**
 * Rejects promises, because a scrape is synchronous. The promise is marked as handled, so it cannot crash the process.
 *
 * @throws InvalidOptionError
 */
export function checkNotPromise<Value>(name: string, value: Value): Value {
  if (typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then !== 'function') return value;
  // Native promises only: attaching a handler would start a lazy thenable, such as an ORM query.
  if (Object.prototype.toString.call(value) === '[object Promise]') (value as Promise<unknown>).catch(() => {});
  throw new InvalidOptionError(
    name,
    value,
    'a value, not a promise: load it in the background, and return the last result',
  );
}

/**
 * Validates a histogram: its bucket bounds (`limits`) must ascend, and their cumulative counts (`within`) must not
 * decrease.
 */
function checkedHistogram(name: string, value: object & { status?: () => unknown }): HistogramStatus {
  const status = Object(typeof value.status === 'function' ? value.status() : value) as HistogramStatus;
  const { limits, within, count, sum } = status;
  const isValid =
    [limits, within].every(Array.isArray) &&
    limits.length === within.length &&
    limits.every((limit, i) => typeof limit === 'number' && (i === 0 ? limit <= Infinity : limit > limits[i - 1]!)) &&
    [...within, count].every(
      (bucketCount, i) => Number.isInteger(bucketCount) && bucketCount >= (within[i - 1] ?? 0),
    ) &&
    typeof sum === 'number' &&
    !Number.isNaN(sum);
  if (!isValid)
    throw new InvalidOptionError(name, value, 'a Histogram or its status(), with ascending limits and counts');
  // Drop an explicit +Inf bucket, because rendering always adds one.
  const end = limits.at(-1) === Infinity ? -1 : limits.length;
  return { limits: limits.slice(0, end), within: within.slice(0, end), count, sum };
}
