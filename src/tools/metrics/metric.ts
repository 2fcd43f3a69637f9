import type { HistogramStatus } from '../../core/histogram.ts';

/**
 * The value of a metric. `true` is 1 and `false` is 0; `null` and `undefined` are omitted. Histograms use a
 * `HistogramStatus`. In untyped code, a bigint, a numeric string such as `'42'` and a `Histogram` are converted.
 * Anything else, such as a promise, is reported as an error.
 */
export type MetricValue = number | boolean | HistogramStatus | null | undefined;

/** One sample of a metric: the label values, in the order of the metric's label names, followed by the value. */
export type MetricRow = readonly [...labels: string[], value: MetricValue];

/**
 * The definition of a metric, and how to read it from a source. Made by {@link gauge}, {@link counter} and
 * {@link histogram}.
 *
 * @typeParam Source - the data that a {@link Collector} reads, usually the result of a `status()` call
 */
export interface Metric<Source = unknown> {
  readonly type: 'gauge' | 'counter' | 'histogram';
  readonly name: string;
  /** A description of the metric, in one sentence. */
  readonly help: string;
  /** The names of the labels. */
  readonly labels: readonly string[];
  /** Returns the metric's current values, each with its labels. */
  readonly read: (source: Source) => Iterable<MetricRow>;
}

/**
 * Defines a gauge: a number that goes up and down.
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
export function gauge<Source>(name: string, help: string, ...rest: ReadArgs<Source>): Metric<Source> {
  return metric('gauge', name, help, rest);
}

/**
 * Defines a counter: a number that only grows, and resets to 0 when the process restarts. Its name ends in `_total`.
 * Takes the same arguments as {@link gauge}.
 */
export function counter<Source>(name: string, help: string, read: (source: Source) => MetricValue): Metric<Source>;
export function counter<Source>(
  name: string,
  help: string,
  labels: readonly string[],
  read: (source: Source) => Iterable<MetricRow>,
): Metric<Source>;
export function counter<Source>(name: string, help: string, ...rest: ReadArgs<Source>): Metric<Source> {
  return metric('counter', name, help, rest);
}

/**
 * Defines a histogram: the distribution of values, in seconds or bytes, as counted by `Histogram` from `quorate/core`.
 * Takes the same arguments as {@link gauge}.
 */
export function histogram<Source>(name: string, help: string, read: (source: Source) => MetricValue): Metric<Source>;
export function histogram<Source>(
  name: string,
  help: string,
  labels: readonly string[],
  read: (source: Source) => Iterable<MetricRow>,
): Metric<Source>;
export function histogram<Source>(name: string, help: string, ...rest: ReadArgs<Source>): Metric<Source> {
  return metric('histogram', name, help, rest);
}

type ReadArgs<Source> =
  | readonly [read: (source: Source) => MetricValue]
  | readonly [labels: readonly string[], read: (source: Source) => Iterable<MetricRow>];

function metric<Source>(type: Metric['type'], name: string, help: string, rest: ReadArgs<Source>): Metric<Source> {
  if (rest.length === 2) return { type, name, help, labels: [...rest[0]], read: rest[1] };
  const [read] = rest;
  return { type, name, help, labels: [], read: (source) => [[read(source)]] };
}
