import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { type Report, type ReportOptions, Reporter } from '../../core/report.ts';
import { shareSeries } from './fair-share.ts';
import { readFamily, type Labels, type MetricFamily } from './family.ts';
import { counter, gauge, type Metric } from './metric.ts';
import { renderMetrics, type RenderedMetrics } from './render.ts';
import { checkNotPromise } from './values.ts';

/**
 * A source of metrics. The library has a collector for each of its parts, such as `raftMetrics`. Create your own with
 * {@link collector}.
 */
export interface Collector<Source = unknown> {
  /** Reads all numbers at once, so that they are consistent. Called at each scrape; must be synchronous. */
  readonly read: () => Source;
  /** The metrics to derive from the result of `read`. */
  readonly metrics: readonly Metric<Source>[];
}

/**
 * Creates a collector for your own metrics:
 * `collector(() => queue.status(), [gauge('jobs_waiting', 'Jobs that wait.', (status) => status.waiting)])`.
 *
 * A value is a number or a boolean; for `histogram`, the `status()` of a `Histogram` from `quorate/core`. Bigints and
 * numeric strings, which database drivers often return, are converted. `null` omits the series.
 *
 * @param read - reads all numbers at once, at each scrape
 */
export function collector<Source>(read: () => Source, metrics: readonly Metric<Source>[]): Collector<Source> {
  return { read, metrics: [...metrics] };
}

/** Options of {@link Metrics}. */
export interface MetricsOptions extends ReportOptions {
  /**
   * Labels that are added to every metric, such as the number of a worker.
   *
   * @defaultValue none. Prometheus itself adds the scraped address as a label
   */
  readonly labels?: Labels;
  /**
   * The maximum number of series in a scrape. Above this limit, series are dropped from the largest collectors and
   * metrics. `quorate_metrics_missing_series` says how many were dropped.
   *
   * @defaultValue 10,000, which is far more than this library's collectors produce, and a small load for Prometheus
   */
  readonly maxSeries?: number;
}

/** A collector and the labels that distinguish it from similar collectors. */
interface RegisteredCollector {
  readonly collector: Collector;
  readonly labels: Labels;
}

/** Receives all metrics by name whenever collectors change. It may throw to reject a new collector. */
type MetricsListener = (metrics: ReadonlyMap<string, Omit<MetricFamily, 'samples'>>) => void;

/** The metrics of {@link Metrics} itself. */
export const ownMetrics: readonly Metric<{ readonly errors: number; readonly missing: number }>[] = [
  counter(
    'quorate_metrics_errors_total',
    'Errors of collectors. A collector that fails reports no metrics.',
    (health) => health.errors,
  ),
  gauge('quorate_metrics_missing_series', 'Series left out because of maxSeries.', (health) => health.missing),
];

/**
 * The metrics of a process, in the Prometheus format. Collectors are read at each scrape, so metrics cost nothing in
 * between. It has no `process_*` or `nodejs_*` metrics: get those from `prom-client`, and add this library's metrics to
 * its registry with `registerMetrics`.
 *
 * - OpenMetrics does not allow `_sum` and `_count` for a histogram with a negative bucket bound or sum, so only the
 *   Prometheus text format has them. It also does not allow a counter `jobs_total` alongside a gauge `jobs`, so that
 *   counter gets the type `unknown`.
 * - If a collector throws or returns an invalid value, such as a promise or a negative counter, all other series are
 *   still exported. The error goes to `onError` or, without it, to `log`. If neither is set, it becomes a process
 *   warning. `quorate_metrics_errors_total` counts it.
 */
export class Metrics {
  readonly #entries = new Set<RegisteredCollector>();
  /** For each metric name: its first definition, and the label sets of all collectors that define it. */
  readonly #byName = new Map<string, { readonly metric: Metric; readonly keys: Set<string> }>();
  readonly #listeners = new Set<MetricsListener>();
  readonly #labels: Labels;
  readonly #maxSeries: number;
  readonly #report: Report;
  #errors = 0;

  /** @throws InvalidOptionError */
  constructor(options: MetricsOptions = {}) {
    const { labels = {}, maxSeries = 10_000 } = options;
    checkOptionKeys('Metrics', options, 'labels maxSeries onError log');
    checkLabels(Object.keys(labels));
    this.#labels = { ...labels };
    this.#maxSeries = checkNumber('maxSeries', maxSeries, { min: 1 });
    this.#report = new Reporter(options).failures('a collector failed, and its metrics are missing');
  }

  /**
   * Adds a collector, whose metrics are then part of every scrape.
   *
   * @param labels - labels that distinguish this collector from others with the same metrics:
   * `metrics.add(cacheMetrics(users), { cache: 'users' })`
   * @returns a function that removes the collector
   * @throws InvalidOptionError for a name that Prometheus does not allow, and when two collectors would give the same
   * series
   */
  add<Source>(collector: Collector<Source>, labels: Labels = {}): () => void {
    const sortedLabels = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1));
    const key = sortedLabels.map((label) => label.join('=')).join(', ');
    const entry: RegisteredCollector = { collector: collector as Collector, labels: { ...this.#labels, ...labels } };
    const metrics = [...entry.collector.metrics];
    for (const metric of metrics) {
      checkMetric(metric);
      const { type } = metrics.find(({ name }) => name === metric.name)!;
      if (type !== metric.type)
        throw new InvalidOptionError('type', metric.type, `${type}, because ${metric.name} is defined twice`);
      checkLabels([...Object.keys(entry.labels), ...metric.labels]);
      this.#checkConflicts(metric, key);
    }
    this.#notify(this.#listeners, metrics);
    this.#entries.add(entry);
    for (const metric of metrics) {
      this.#byName.getOrInsertComputed(metric.name, () => ({ metric, keys: new Set() })).keys.add(key);
    }
    return () => {
      if (!this.#entries.delete(entry)) return;
      for (const { name } of metrics) {
        const keys = this.#byName.get(name)?.keys;
        if (keys?.delete(key) && keys.size === 0) this.#byName.delete(name);
      }
      this.#notify(this.#listeners);
    };
  }

  /** @internal Calls a listener now and whenever collectors change. Returns a function that removes the listener. */
  follow(listener: MetricsListener): () => void {
    this.#notify([listener]);
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #notify(listeners: Iterable<MetricsListener>, added: readonly Metric[] = []): void {
    for (const listener of listeners) {
      const all = [...Array.from(this.#byName.values(), ({ metric }) => metric), ...added, ...ownMetrics];
      listener(new Map(all.map((metric) => [metric.name, metric])));
    }
  }

  #checkConflicts({ name, type }: Metric, key: string): void {
    const existing = this.#byName.get(name);
    if (existing === undefined) return;
    if (existing.metric.type !== type)
      throw new InvalidOptionError(
        'type',
        type,
        `${existing.metric.type}, because another collector defines ${name} with that type`,
      );
    if (existing.keys.has(key))
      throw new InvalidOptionError(
        'labels',
        key,
        `different for each collector that defines ${name}, such as { name: 'users' }`,
      );
  }

  /**
   * Returns all current values, separately for each collector. Does not throw: errors of collectors go to `onError`.
   */
  collect(): MetricFamily[] {
    const readings = Array.from(this.#entries, ({ collector, labels }) => ({
      kind: collector.metrics[0]?.name,
      families: this.#read(collector, labels),
    }));
    // Group collectors by kind (the name of their first metric). Each kind gets one share of `maxSeries`, so that 1,000
    // caches cannot crowd out the other metrics.
    const kinds = new Map<string | undefined, MetricFamily[]>();
    for (const { kind, families } of readings) {
      if (!kinds.has(kind)) kinds.set(kind, []);
      for (const family of families) kinds.get(kind)!.push(family);
    }
    const shares = shareSeries([...kinds.values()], this.#maxSeries);
    let missing = 0;
    const families = readings
      .flatMap(({ families }) => families)
      .map((family) => {
        const samples = family.samples.slice(0, shares.get(family));
        missing += family.samples.length - samples.length;
        return { ...family, samples };
      });
    const health = { errors: this.#errors, missing };
    return [...families, ...ownMetrics.map((metric) => readFamily(metric, health, this.#labels, this.#onError))];
  }

  /** Renders the response to a scrape with this `Accept` header. Does not throw. */
  render(accept?: string | null): RenderedMetrics {
    return renderMetrics(this.collect(), accept);
  }

  readonly #onError = (error: unknown): void => {
    this.#errors++;
    this.#report(error);
  };

  /** Reads a collector. A metric that throws is skipped without affecting the others. */
  #read({ read, metrics }: Collector, labels: Labels): MetricFamily[] {
    const attempt = (job: () => MetricFamily[]): MetricFamily[] => {
      try {
        return job();
      } catch (error) {
        this.#onError(error);
        return [];
      }
    };
    return attempt(() => {
      const source = checkNotPromise(`the source of ${metrics[0]?.name}`, read());
      return metrics.flatMap((metric) => attempt(() => [readFamily(metric, source, labels, this.#onError)]));
    });
  }
}

const NAME = /^[a-zA-Z_][a-zA-Z0-9_]*$/;

/** Suffixes that OpenMetrics reserves for sample names. */
const RESERVED = /_(total|created|bucket|count|sum)$/;

/**
 * @throws InvalidOptionError when Prometheus would refuse the name of a metric or of its labels, or confuse it with
 *   another metric
 */
function checkMetric({ type, name, labels }: Metric): void {
  if (!NAME.test(name)) throw new InvalidOptionError('name', name, 'letters, digits and _, and not start with a digit');
  const [, suffix] = RESERVED.exec(name) ?? [];
  if (type === 'counter' && suffix !== 'total')
    throw new InvalidOptionError('name', name, 'a name that ends in _total, as for every counter');
  if (type !== 'counter' && suffix !== undefined) {
    throw new InvalidOptionError('name', name, `a name that does not end in _${suffix}, since this is a ${type}`);
  }
  checkLabels(labels);
}

/**
 * Checks that the label names are valid in Prometheus and distinct.
 *
 * @throws InvalidOptionError
 */
function checkLabels(names: readonly string[]): void {
  for (const name of names) {
    if (!NAME.test(name) || name.startsWith('__') || name === 'le') {
      throw new InvalidOptionError('labels', name, 'letters, digits and _, not "le", and not start with __');
    }
  }
  if (new Set(names).size < names.length) throw new InvalidOptionError('labels', names.join(), 'different names');
}
