/** The two text formats in which metrics are served: the Prometheus text format and OpenMetrics. */
import type { HistogramStatus } from '../../core/histogram.ts';
import type { Metric } from './metric.ts';

/** The fields of a metric that determine its series names. */
export type MetricIdentity = Pick<Metric, 'name' | 'type'>;

/** A text exposition format for metrics. */
export interface ExpositionFormat {
  readonly contentType: string;
  /**
   * Given all metrics of a scrape, returns a function that gives a metric's name and type for its `HELP` and `TYPE`
   * lines.
   */
  headers(all: readonly MetricIdentity[]): (metric: MetricIdentity) => { readonly name: string; readonly type: string };
  helpText(help: string): string;
  /** Whether `_sum` and `_count` are written. */
  readonly hasSum: (histogram: HistogramStatus) => boolean;
  /** The last line. */
  readonly end: string;
}

/** The text format of Prometheus, version 0.0.4, which all scrapers accept. */
const textFormat: ExpositionFormat = {
  contentType: 'text/plain; version=0.0.4; charset=utf-8',
  headers:
    () =>
    ({ name, type }) => ({ name, type }),
  helpText: (help) => help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n'),
  hasSum: () => true,
  end: '',
};

/** OpenMetrics 1.0, which Prometheus prefers. */
const openMetricsFormat: ExpositionFormat = {
  contentType: 'application/openmetrics-text; version=1.0.0; charset=utf-8',
  headers(all) {
    const reserved = new Set(['', ...all.flatMap(reservedNames)]);
    // OpenMetrics strips `_total` from a counter's name in the header, so a counter `jobs_total` would collide with a
    // gauge `jobs`. Such a counter is declared with its full name and the type `unknown`, which yields the same series.
    return (metric) =>
      metric.type === 'counter' && reserved.has(familyName(metric))
        ? { name: metric.name, type: 'unknown' }
        : { name: familyName(metric), type: metric.type };
  },
  helpText: escapeText,
  hasSum: ({ limits: [lowest = 0], sum }) => lowest >= 0 && sum >= 0, // OpenMetrics forbids a negative `_sum`
  end: '# EOF\n',
};

/** A metric's family name in OpenMetrics. */
export function familyName({ name, type }: MetricIdentity): string {
  return type === 'counter' ? name.replace(/_total$/, '') : name;
}

const SUFFIXES: Readonly<Record<string, readonly string[]>> = {
  counter: ['_total', '_created'],
  histogram: ['', '_bucket', '_sum', '_count', '_created'],
  summary: ['', '_sum', '_count', '_created'],
};

/** The names that OpenMetrics reserves for the samples of a metric. */
export function reservedNames(metric: MetricIdentity): string[] {
  return (SUFFIXES[metric.type] ?? ['']).map((suffix) => familyName(metric) + suffix);
}

/** Formats a label as `name="value"`. Both formats use this syntax. */
export function labelText(name: string, value: string): string {
  const text = String(value).toWellFormed();
  return `${name}="${/["\\\n]/.test(text) ? escapeText(text) : text}"`;
}

/**
 * Escapes backslashes, newlines and quotes. Backslashes go first, so that those added afterwards are not escaped again.
 */
function escapeText(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('"', '\\"');
}

/** Formats a number, with `+Inf` and `-Inf` for infinities, as both formats require. */
export function numberText(value: number): string {
  return Number.isFinite(value) || Number.isNaN(value) ? String(value) : value > 0 ? '+Inf' : '-Inf';
}

/**
 * Formats a bucket bound. Integers get `.0`, as Prometheus stores them, so that all formats produce the same series.
 */
export function limitText(limit: number): string {
  return Number.isSafeInteger(limit) ? `${limit}.0` : numberText(limit);
}

/**
 * Formats a histogram's bucket, sum and count lines. `limits` are the bucket bounds, and `within` their cumulative
 * counts.
 */
export function histogramText(
  name: string,
  labels: string,
  histogram: HistogramStatus,
  format: ExpositionFormat,
): string {
  const { limits, within, count, sum } = histogram;
  const bucketPrefix = labels === '' ? '{' : `{${labels},`;
  const labelSet = labels === '' ? '' : `{${labels}}`;
  let text = '';
  for (const [i, limit] of limits.entries()) {
    text += `${name}_bucket${bucketPrefix}le="${limitText(limit)}"} ${within[i]}\n`;
  }
  text += `${name}_bucket${bucketPrefix}le="+Inf"} ${count}\n`;
  if (!format.hasSum(histogram)) return text;
  return `${text}${name}_sum${labelSet} ${numberText(sum)}\n${name}_count${labelSet} ${count}\n`;
}

/**
 * Chooses the format from the `Accept` header. OpenMetrics must be requested by name, because other clients, such as
 * browsers, cannot handle it.
 */
export function chooseFormat(accept: string | null | undefined): ExpositionFormat {
  const ranges = (accept ?? '').split(',').map((range) => {
    const [type = '', ...parameters] = range.split(';').map((part) => part.trim().toLowerCase());
    const valueOf = (name: string): string | undefined =>
      parameters.find((parameter) => parameter.startsWith(`${name}=`))?.slice(name.length + 1);
    const quality = Number(valueOf('q') ?? 1);
    return { type, version: valueOf('version') ?? '1.0.0', quality: Number.isNaN(quality) ? 0 : quality };
  });
  const qualityOf = (matches: (range: (typeof ranges)[number]) => boolean): number =>
    ranges.filter(matches).reduce((highest, { quality }) => (quality > highest ? quality : highest), 0);
  const openMetricsQuality = qualityOf(
    ({ type, version }) => type === 'application/openmetrics-text' && version === '1.0.0',
  );
  const textQuality = qualityOf(({ type }) => type === 'text/plain');
  return openMetricsQuality > 0 && openMetricsQuality >= textQuality ? openMetricsFormat : textFormat;
}
