import type { MetricFamily, MetricSample } from './family.js';
import { chooseFormat, histogramText, labelText, numberText } from './format.js';

/** Metrics as the answer to a scrape. */
export interface RenderedMetrics {
  /** Send it as `Content-Type`: without it Prometheus 3 refuses the answer. */
  readonly contentType: string;
  readonly body: string;
}

/**
 * Metrics in the format that a scraper prefers. For several processes behind one address: each sends what `collect` of its `Metrics`
 * returned, and one of them answers with all. Give each `Metrics` a label of its own, or their series mix.
 *
 * @param accept - the header `Accept` of the scraper
 */
export function renderMetrics(families: Iterable<MetricFamily>, accept?: string | null): RenderedMetrics {
  const format = chooseFormat(accept);
  const byName = new Map<string, MetricFamily[]>();
  for (const family of families) {
    const same = byName.get(family.name);
    if (same === undefined) byName.set(family.name, [family]);
    else if (same[0]!.type === family.type) same.push(family);
  }
  let body = '';
  for (const [name, same] of byName) {
    const samples = same.flatMap((family) => family.samples);
    if (samples.length > 0) body += format.header(same[0]!) + samplesText(name, samples);
  }
  return { contentType: format.contentType, body: body + format.end };
}

/** A series that comes twice would make Prometheus refuse all: the first one counts. */
function samplesText(name: string, samples: readonly MetricSample[]): string {
  const seen = new Set<string>();
  let text = '';
  for (const { labels, value } of samples) {
    let own = '';
    for (const label in labels) own += `${own === '' ? '' : ','}${labelText(label, labels[label]!)}`;
    if (seen.has(own) || (value as unknown) === null) continue; // JSON has null for Infinity
    seen.add(own);
    if (typeof value === 'object') text += histogramText(name, own, value);
    else text += `${name}${own === '' ? '' : `{${own}}`} ${numberText(value)}\n`;
  }
  return text;
}
