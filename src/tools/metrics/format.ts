import type { HistogramStatus } from '../../base/core/histogram.js';
import { wellFormed } from '../../base/core/key.js';
import type { MetricFamily } from './family.js';

/** How metrics are written. */
export interface Format {
  readonly contentType: string;
  /** The lines before the samples of a metric. */
  header(family: MetricFamily): string;
  /** The last line. */
  readonly end: string;
}

/** The text format of Prometheus, version 0.0.4, which all scrapers take. */
const textFormat: Format = {
  contentType: 'text/plain; version=0.0.4; charset=utf-8',
  header: ({ name, help, type }) =>
    `# HELP ${name} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n# TYPE ${name} ${type}\n`,
  end: '',
};

/** OpenMetrics 1.0, which Prometheus prefers. */
const openMetricsFormat: Format = {
  contentType: 'application/openmetrics-text; version=1.0.0; charset=utf-8',
  header: ({ name, help, type }) => {
    const family = type === 'counter' ? name.slice(0, -'_total'.length) : name;
    return `# HELP ${family} ${escapeText(help)}\n# TYPE ${family} ${type}\n`;
  },
  end: '# EOF\n',
};

/** A label as both formats write it. */
export function labelText(name: string, value: string): string {
  const text = wellFormed(String(value));
  return `${name}="${/["\\\n]/.test(text) ? escapeText(text) : text}"`;
}

/** Backslashes first: those that are put in front of others must stay. */
function escapeText(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('"', '\\"');
}

/** A number as both formats write it. */
export function numberText(value: number): string {
  return Number.isFinite(value) || Number.isNaN(value) ? String(value) : value > 0 ? '+Inf' : '-Inf';
}

/** A limit of a histogram. It always has a point, as Prometheus stores it: so all formats give the same series. */
export function limitText(limit: number): string {
  return Number.isInteger(limit) ? `${limit}.0` : String(limit);
}

/** The lines of a histogram. */
export function histogramText(name: string, labels: string, { limits, within, count, sum }: HistogramStatus): string {
  const before = labels === '' ? '{' : `{${labels},`;
  const own = labels === '' ? '' : `{${labels}}`;
  let text = '';
  for (const [i, limit] of limits.entries()) {
    text += `${name}_bucket${before}le="${limitText(limit)}"} ${within[i]}\n`;
  }
  text += `${name}_bucket${before}le="+Inf"} ${count}\n`;
  return `${text}${name}_sum${own} ${numberText(sum)}\n${name}_count${own} ${count}\n`;
}

/**
 * The format that a scraper prefers, by its header `Accept`. OpenMetrics only goes to those that name it: others, such as browsers, would
 * not know what to do with it.
 */
export function chooseFormat(accept: string | null | undefined): Format {
  const wanted = (accept ?? '').split(',').map((range) => {
    const [type = '', ...parameters] = range.split(';').map((part) => part.trim().toLowerCase());
    const valueOf = (name: string): string | undefined =>
      parameters.find((parameter) => parameter.startsWith(`${name}=`))?.slice(name.length + 1);
    const quality = Number(valueOf('q') ?? 1);
    return { type, version: valueOf('version') ?? '1.0.0', quality: Number.isNaN(quality) ? 0 : quality };
  });
  const qualityOf = (fits: (range: (typeof wanted)[number]) => boolean): number =>
    wanted.filter(fits).reduce((highest, { quality }) => (quality > highest ? quality : highest), 0);
  const open = qualityOf(({ type, version }) => type === 'application/openmetrics-text' && version === '1.0.0');
  const text = qualityOf(({ type }) => type === 'text/plain');
  return open > 0 && open >= text ? openMetricsFormat : textFormat;
}
