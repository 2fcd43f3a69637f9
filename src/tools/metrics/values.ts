import { InvalidOptionError } from '../../base/core/errors.js';
import type { HistogramStatus } from '../../base/core/histogram.js';
import type { Metric } from './metric.js';

/** As database drivers give counts and sums. */
const DECIMAL = /^\s*[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?\s*$/i;

/** What a metric shows of a value; nothing for `null` and `undefined`. @throws InvalidOptionError */
export function checkedValue(
  { type, name }: Pick<Metric, 'type' | 'name'>,
  value: unknown,
): number | HistogramStatus | undefined {
  if (value === null || value === undefined) return undefined;
  checkNotPromised(name, value);
  if (type === 'histogram') return checkedHistogram(name, value);
  const isNumeric = typeof value === 'string' ? DECIMAL.test(value) : /^(?:number|bigint|boolean)$/.test(typeof value);
  if (!isNumeric) throw new InvalidOptionError(name, value, 'a number');
  if (type === 'gauge' || Number(value) >= 0) return Number(value);
  throw new InvalidOptionError(name, value, '0 or more; use a gauge for a number that can fall');
}

/** A scrape does not wait. @throws InvalidOptionError for a promise, whose rejection then does not end the process */
export function checkNotPromised<Value>(name: string, value: Value): Value {
  if (typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then !== 'function') return value;
  // Other thenables, such as the queries of an ORM, would start now.
  if (Object.prototype.toString.call(value) === '[object Promise]') (value as Promise<unknown>).catch(() => {});
  throw new InvalidOptionError(
    name,
    value,
    'a value, not a promise: load it in the background, and return the last result',
  );
}

function checkedHistogram(name: string, value: object & { status?: () => unknown }): HistogramStatus {
  const status = Object(typeof value.status === 'function' ? value.status() : value) as HistogramStatus;
  const { limits, within, count, sum } = status;
  const isValid =
    [limits, within].every(Array.isArray) &&
    limits.length === within.length &&
    limits.every((limit, i) => typeof limit === 'number' && (i === 0 ? limit <= Infinity : limit > limits[i - 1]!)) &&
    [...within, count].every((each, i) => Number.isInteger(each) && each >= (within[i - 1] ?? 0)) &&
    typeof sum === 'number' &&
    !Number.isNaN(sum);
  if (!isValid)
    throw new InvalidOptionError(name, value, 'a Histogram or its status(), with ascending limits and counts');
  // The bucket +Inf is always written.
  const end = limits.at(-1) === Infinity ? -1 : limits.length;
  return { limits: limits.slice(0, end), within: within.slice(0, end), count, sum };
}
