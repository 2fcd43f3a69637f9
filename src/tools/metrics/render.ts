import type { MetricFamily, MetricSample } from './family.ts';
import { chooseFormat, histogramText, labelText, numberText } from './format.ts';

/** The body and content type of the response to a scrape. */
export interface RenderedMetrics {
  /** The value for the `Content-Type` header. Prometheus 3 refuses a response without this header. */
  readonly contentType: string;
  readonly body: string;
}

/**
 * Renders metrics in the format that a scraper prefers. Use it for several processes behind one address: each process
 * sends the result of `collect` to one process, which answers the scrape. Give each `Metrics` its own label, or their
 * series get mixed up.
 *
 * @param accept - the header `Accept` of the scraper
 */
export function renderMetrics(families: Iterable<MetricFamily>, accept?: string | null): RenderedMetrics {
  const format = chooseFormat(accept);
  const merged = [...mergeFamilies(families).values()];
  const headerOf = format.headers(merged);
  let body = '';
  for (const family of merged) {
    if (family.samples.size === 0) continue;
    const { name, type } = headerOf(family);
    body += `# HELP ${name} ${format.helpText(family.help)}\n# TYPE ${name} ${type}\n`;
    for (const [labels, { value }] of family.samples) {
      if (typeof value === 'object') body += histogramText(family.name, labels, value, format);
      else body += `${family.name}${labels === '' ? '' : `{${labels}}`} ${numberText(value)}\n`;
    }
  }
  return { contentType: format.contentType, body: body + format.end };
}

/** All samples of one metric name, keyed by their formatted labels. */
interface MergedFamily extends Omit<MetricFamily, 'samples'> {
  readonly samples: Map<string, MetricSample>;
}

/**
 * Merges families with the same name. Keeps only the first of duplicate series, which would make Prometheus reject the
 * scrape.
 */
export function mergeFamilies(families: Iterable<MetricFamily>): ReadonlyMap<string, MergedFamily> {
  const byName = new Map<string, MergedFamily>();
  for (const family of families) {
    if (!byName.has(family.name)) byName.set(family.name, { ...family, samples: new Map() });
    const { type, samples } = byName.get(family.name)!;
    if (type !== family.type) continue;
    for (const sample of family.samples) {
      let labelKey = '';
      for (const label in sample.labels)
        labelKey += `${labelKey === '' ? '' : ','}${labelText(label, sample.labels[label]!)}`;
      // Skip `null` values, which appear if a sample of `Infinity` was sent from another process as JSON.
      if (!samples.has(labelKey) && (sample.value as unknown) !== null) samples.set(labelKey, sample);
    }
  }
  return byName;
}
