import { InvalidOptionError } from '../../core/errors.ts';
import type { HistogramStatus } from '../../core/histogram.ts';
import { limitText } from './format.ts';
import type { Metric } from './metric.ts';
import { checkedValue, checkNotPromise } from './values.ts';

/** The labels of a metric: an object that maps each label's name to its value. */
export type Labels = Readonly<Record<string, string>>;

/** A value with its labels. */
export interface MetricSample {
  readonly labels: Labels;
  readonly value: number | HistogramStatus;
}

/** Values of one metric, as plain data: a worker can send them to the process that answers scrapes. */
export interface MetricFamily extends Pick<Metric, 'type' | 'name' | 'help'> {
  readonly samples: readonly MetricSample[];
}

/**
 * Reads a metric's current samples, skipping invalid rows.
 *
 * @param onError - called with the error of the first invalid row
 * @throws any error from the metric's `read`
 */
export function readFamily<Source>(
  metric: Metric<Source>,
  source: Source,
  constantLabels: Labels,
  onError: (error: unknown) => void,
): MetricFamily {
  const { type, name, help, labels, read } = metric;
  const samples: MetricSample[] = [];
  const errors: unknown[] = [];
  for (const row of checkNotPromise(name, read(source))) {
    try {
      if (checkNotPromise(name, row).length !== labels.length + 1)
        throw new InvalidOptionError(`a row of ${name}`, row, `[${[...labels, 'value'].join(', ')}]`);
      const value = checkedValue(metric, row[labels.length]);
      if (value !== undefined) samples.push({ labels: labelsOf(labels, row, constantLabels), value });
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) onError(errors[0]);
  return { type, name, help, samples };
}

function labelsOf(names: readonly string[], row: readonly unknown[], constantLabels: Labels): Labels {
  const all: Record<string, string> = { ...constantLabels };
  for (const [i, name] of names.entries()) all[name] = String(row[i]);
  return all;
}

/**
 * Expands a sample into series: one for a number, or the buckets, sum and count for a histogram. `limits` are the
 * bucket bounds, and `within` their cumulative counts.
 */
export function* seriesOf(
  name: string,
  { labels, value }: MetricSample,
  hasSum: (histogram: HistogramStatus) => boolean = () => true,
): Generator<[name: string, value: number, labels: Labels]> {
  if (typeof value === 'number') {
    yield [name, value, labels];
    return;
  }
  const { limits, within, count, sum } = value;
  for (const [i, limit] of limits.entries()) yield [`${name}_bucket`, within[i]!, { ...labels, le: limitText(limit) }];
  yield [`${name}_bucket`, count, { ...labels, le: '+Inf' }];
  if (!hasSum(value)) return;
  yield [`${name}_sum`, sum, labels];
  yield [`${name}_count`, count, labels];
}
