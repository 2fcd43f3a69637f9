import type { HistogramStatus } from '../../base/core/histogram.js';
import type { Metric, MetricValue } from './metric.js';

/** Labels by name. */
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

/** The values that a metric has now. Leaves out what is not a value of its type. @throws what its `read` throws */
export function readFamily<Source>(metric: Metric<Source>, source: Source, constant: Labels): MetricFamily {
  const { type, name, help, labels, read } = metric;
  const samples: MetricSample[] = [];
  for (const row of read(source)) {
    const value = checkedValue(type, row[labels.length] as MetricValue);
    if (value !== undefined) samples.push({ labels: labelsOf(labels, row, constant), value });
  }
  return { type, name, help, samples };
}

function labelsOf(names: readonly string[], row: readonly unknown[], constant: Labels): Labels {
  if (names.length === 0) return constant;
  const all: Record<string, string> = { ...constant };
  for (const [i, name] of names.entries()) all[name] = String(row[i]);
  return all;
}

function checkedValue(type: Metric['type'], value: MetricValue): MetricSample['value'] | undefined {
  if (type === 'histogram') return typeof value === 'object' && value !== null ? value : undefined;
  const number = typeof value === 'boolean' ? Number(value) : value;
  if (typeof number !== 'number') return undefined;
  return type === 'gauge' || number >= 0 ? number : undefined; // a counter is never NaN or negative
}
