import { expect } from 'vitest';
import { Metrics, type Collector } from '../../../src/entries/metrics.ts';

export type Values = Readonly<Record<string, number>>;

/** Scrapes a collector and returns its values, keyed by series. */
export function valuesOf<Source>(collector: Collector<Source>): Values {
  const metrics = new Metrics();
  metrics.add(collector);
  const lines = metrics
    .render()
    .body.split('\n')
    .filter((line) => !/^(#|$)/.test(line));
  const values = Object.fromEntries(lines.map((line) => line.split(/ (?=[^ ]*$)/) as [string, string]));
  expect(values).toMatchObject({ quorate_metrics_errors_total: '0' });
  return Object.fromEntries(Object.entries(values).map(([series, value]) => [series, Number(value)]));
}
