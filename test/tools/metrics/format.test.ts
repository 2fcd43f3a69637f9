import { describe, expect, it } from 'vitest';
import { Histogram } from '../../../src/entries/core.ts';
import {
  collector,
  counter,
  gauge,
  histogram,
  Metrics,
  type Metric,
  type MetricValue,
} from '../../../src/entries/metrics.ts';
import { catchWarnings } from '../../support/warnings.ts';

const OPEN = 'application/openmetrics-text; version=1.0.0; charset=utf-8';
const TEXT = 'text/plain; version=0.0.4; charset=utf-8';

/** Renders the metrics, without the built-in `quorate_metrics_*` series. */
function bodyOf(metrics: readonly Metric<null>[], accept?: string): string {
  const all = new Metrics();
  all.add({ read: () => null, metrics });
  return all.render(accept).body.replace(/(^|\n)# HELP quorate_metrics_[^]*?(?=# EOF|$)/, '$1');
}

const valueText = (value: MetricValue): string => bodyOf([gauge('x', 'X.', () => value)]).split('\n')[2]!;

function observed(): Histogram {
  const seen = new Histogram([0.1, 1]);
  for (const value of [0.05, 0.1, 0.5, 2]) seen.add(value);
  return seen;
}

describe('a label', () => {
  it.each([
    ['C:\\D "q"\nz', 'p="C:\\\\D \\"q\\"\\nz"'],
    ['a"b', 'p="a\\"b"'],
    ['a\\b\\', 'p="a\\\\b\\\\"'],
    ['a\nb\n', 'p="a\\nb\\n"'],
    ['plain', 'p="plain"'],
    ['ü\u0000€', 'p="ü\u0000€"'],
    ['\ud800', 'p="\ufffd"'],
  ])('%j is written as %j', (value, expected) => {
    expect(bodyOf([gauge('x', 'X.', ['p'], () => [[value, 1]])])).toContain(`x{${expected}} 1\n`);
  });
});

it.each([TEXT, OPEN])('escapes every backslash and newline in help text for %s', (accept) => {
  expect(bodyOf([gauge('x', 'a\\b\\c\nd\ne', () => 1)], accept)).toContain('# HELP x a\\\\b\\\\c\\nd\\ne\n');
});

describe('a value', () => {
  it.each([
    [Infinity, 'x +Inf'],
    [-Infinity, 'x -Inf'],
    [NaN, 'x NaN'],
    [true, 'x 1'],
    [0, 'x 0'],
    [1e21, 'x 1e+21'],
  ])('%s is written as "%s"', (value, expected) => {
    expect(valueText(value)).toBe(expected);
  });

  it.each([null, undefined, 'text' as unknown as number])('omits a metric whose value is %s', (value) => {
    catchWarnings();
    expect(bodyOf([gauge('x', 'X.', () => value)])).toBe('');
  });
});

it('a histogram has cumulative buckets, a sum and a count', () => {
  expect(bodyOf([histogram('x_seconds', 'X.', () => observed().status())])).toBe(
    `# HELP x_seconds X.
# TYPE x_seconds histogram
x_seconds_bucket{le="0.1"} 2
x_seconds_bucket{le="1.0"} 3
x_seconds_bucket{le="+Inf"} 4
x_seconds_sum 2.65
x_seconds_count 4
`,
  );
});

it('a histogram ignores Infinity and NaN', () => {
  const seen = observed();
  for (const value of [Infinity, -Infinity, NaN]) seen.add(value);
  expect(seen.status()).toEqual(observed().status());
});

it("keeps a counter's `_total` suffix in the text format, even after an OpenMetrics scrape", () => {
  const metrics = new Metrics();
  metrics.add(collector(() => 3, [counter('x_total', 'It has a "quote".', (count) => count)]));
  const text = '# HELP x_total It has a "quote".\n# TYPE x_total counter\nx_total 3\n';
  expect(metrics.render(TEXT).body).toContain(text);
  expect(metrics.render(OPEN).body).toContain('# HELP x It has a \\"quote\\".\n# TYPE x counter\nx_total 3\n');
  expect(metrics.render(TEXT).body).toContain(text);
});

describe('content negotiation', () => {
  it.each([
    ['nothing', undefined, TEXT],
    ['null', null, TEXT],
    ['a browser', 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8', TEXT],
    [
      'Prometheus 2',
      'application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75,text/plain;version=0.0.4;q=0.5,*/*;q=0.1',
      OPEN,
    ],
    [
      'Prometheus 3',
      'application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.5,application/openmetrics-text;version=0.0.1;q=0.4,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.3,text/plain;version=0.0.4;q=0.2,*/*;q=0.1',
      OPEN,
    ],
    ['a client that prefers plain text', 'application/openmetrics-text;q=0.2, text/plain;q=0.9', TEXT],
    ['a client that refuses OpenMetrics', 'application/openmetrics-text;version=1.0.0;q=0', TEXT],
    ['a client that needs OpenMetrics 2', 'application/openmetrics-text;version=2.0.0', TEXT],
    ['nonsense', ';;q=x,,=;version', TEXT],
  ])('picks the format and content type from the Accept header for %s', (_, accept, expected) => {
    const { contentType, body } = new Metrics().render(accept);
    expect(contentType).toBe(expected);
    expect(body.endsWith('\n# EOF\n')).toBe(expected === OPEN);
  });
});
