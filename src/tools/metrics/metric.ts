import type { HistogramStatus } from '../../base/core/histogram.js';

/**
 * A value to show: true is 1, false is 0. Without one (`null`, `undefined`) nothing is shown. Histograms have a `HistogramStatus`.
 * Where no types prevent it, a bigint, a text such as `'42'` and a `Histogram` are converted. Anything else, such as a promise, is reported as an error.
 */
export type MetricValue = number | boolean | HistogramStatus | null | undefined;

/** A value and its labels, in the order in which the metric names them. */
export type MetricRow = readonly [...labels: string[], value: MetricValue];

/**
 * What a metric of that name is, and how it is read from a source. Made by {@link gauge}, {@link counter} and {@link histogram}.
 *
 * @typeParam Source - what a {@link Collector} reads, most often a `status()`
 */
export interface Metric<Source = unknown> {
  readonly type: 'gauge' | 'counter' | 'histogram';
  readonly name: string;
  /** What it says, in one sentence. */
  readonly help: string;
  /** The names of the labels. */
  readonly labels: readonly string[];
  /** All values now, each with its labels. */
  readonly read: (source: Source) => Iterable<MetricRow>;
}

/**
 * A number that goes up and down.
 *
 * @example gauge('jobs_waiting', 'Jobs that wait for a worker.', (queue) => queue.length)
 * @example gauge('jobs', 'Jobs by state.', ['state'], (queue) => [['waiting', 5], ['running', 1]])
 * @example gauge('shop_build_info', 'The version.', ['version'], () => [['1.4.0', 1]])
 */
export function gauge<Source>(name: string, help: string, read: (source: Source) => MetricValue): Metric<Source>;
export function gauge<Source>(
  name: string,
  help: string,
  labels: readonly string[],
  read: (source: Source) => Iterable<MetricRow>,
): Metric<Source>;
export function gauge<Source>(name: string, help: string, ...rest: Rest<Source>): Metric<Source> {
  return metric('gauge', name, help, rest);
}

/** A number that only grows, and begins again at 0 when the process does. Its name ends in `_total`. Takes what {@link gauge} takes. */
export function counter<Source>(name: string, help: string, read: (source: Source) => MetricValue): Metric<Source>;
export function counter<Source>(
  name: string,
  help: string,
  labels: readonly string[],
  read: (source: Source) => Iterable<MetricRow>,
): Metric<Source>;
export function counter<Source>(name: string, help: string, ...rest: Rest<Source>): Metric<Source> {
  return metric('counter', name, help, rest);
}

/**
 * How many values were how large: what the `Histogram` of `quorate/core` counts, in seconds or bytes. Takes what {@link gauge} takes.
 */
export function histogram<Source>(name: string, help: string, read: (source: Source) => MetricValue): Metric<Source>;
export function histogram<Source>(
  name: string,
  help: string,
  labels: readonly string[],
  read: (source: Source) => Iterable<MetricRow>,
): Metric<Source>;
export function histogram<Source>(name: string, help: string, ...rest: Rest<Source>): Metric<Source> {
  return metric('histogram', name, help, rest);
}

type Rest<Source> =
  | readonly [read: (source: Source) => MetricValue]
  | readonly [labels: readonly string[], read: (source: Source) => Iterable<MetricRow>];

function metric<Source>(type: Metric['type'], name: string, help: string, rest: Rest<Source>): Metric<Source> {
  if (rest.length === 2) return { type, name, help, labels: rest[0], read: rest[1] };
  const [read] = rest;
  return { type, name, help, labels: [], read: (source) => [[read(source)]] };
}
