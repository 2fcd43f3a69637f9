import { describe, expect, it } from 'vitest';
import { Histogram } from '../../../src/entries/core.ts';
import {
  collector,
  counter,
  gauge,
  histogram,
  Metrics,
  renderMetrics,
  type Collector,
  type Metric,
} from '../../../src/entries/metrics.ts';

const jobs = (count: number): Collector<number> => ({
  read: () => count,
  metrics: [gauge('jobs', 'Jobs.', (waiting) => waiting)],
});

const linesOf = (text: string): string[] => text.split('\n').filter((line) => !/^(#|$)/.test(line));

describe('Metrics', () => {
  it("reads each collector's current values on every scrape", () => {
    const metrics = new Metrics();
    let count = 1;
    metrics.add(collector(() => count, [gauge('jobs', 'Jobs.', (waiting) => waiting)]));
    expect(metrics.render().body).toContain('jobs 1\n');
    count = 2;
    expect(metrics.render().body).toContain('jobs 2\n');
  });

  it('distinguishes collectors of the same kind by label, and groups their series', () => {
    const metrics = new Metrics({ labels: { worker: '3' } });
    metrics.add(jobs(1), { queue: 'mail' });
    metrics.add(collector(() => 0, [gauge('others', 'Others.', () => 7)]));
    metrics.add(jobs(2), { queue: 'print' });
    expect(linesOf(metrics.render().body).slice(0, 3)).toEqual([
      'jobs{worker="3",queue="mail"} 1',
      'jobs{worker="3",queue="print"} 2',
      'others{worker="3"} 7',
    ]);
  });

  it('shows a collector until it is removed', () => {
    const metrics = new Metrics();
    const remove = metrics.add(jobs(1));
    remove();
    remove();
    expect(metrics.render().body).not.toContain('jobs');
    metrics.add(jobs(2));
    expect(metrics.render().body).toContain('jobs 2\n');
  });

  it('omits the metrics of a collector that throws, keeps the rest, and counts the error', () => {
    const errors: unknown[] = [];
    const metrics = new Metrics({ onError: (error) => errors.push(error) });
    const fail = (): never => {
      throw new Error('broken');
    };
    metrics.add(collector(fail, [gauge('a', 'A.', () => 1)]));
    metrics.add(collector(() => 0, [gauge('b', 'B.', fail), gauge('c', 'C.', () => 3)]));
    const lines = linesOf(metrics.render().body);
    expect(lines).toEqual(['c 3', 'quorate_metrics_errors_total 2', 'quorate_metrics_missing_series 0']);
    expect(errors).toEqual([new Error('broken'), new Error('broken')]);
  });

  it('exports at most `maxSeries` series and reports how many were dropped', () => {
    const metrics = new Metrics({ maxSeries: 2 });
    metrics.add(collector(() => ['x', 'y', 'z'], [gauge('a', 'A.', ['p'], (all) => all.map((p) => [p, 1]))]));
    metrics.add(jobs(1));
    expect(linesOf(metrics.render().body)).toEqual([
      'a{p="x"} 1',
      expect.stringMatching(/^jobs/),
      'quorate_metrics_errors_total 0',
      'quorate_metrics_missing_series 2',
    ]);
  });

  const range = (length: number): string[] => Array.from({ length }, (_, i) => String(i));
  const wide = (name: string) => gauge(name, 'Wide.', ['p'], () => range(100).map((p) => [p, 1] as const));
  const one = (name: string) => gauge(name, 'One.', () => 1);

  it.each<[string, (metrics: Metrics) => unknown]>([
    ['many labels', (metrics) => metrics.add(collector(() => 0, [wide('a')]))],
    [
      'many metrics',
      (metrics) =>
        metrics.add(
          collector(
            () => 0,
            range(100).map((i) => one(`a${i}`)),
          ),
        ),
    ],
    [
      'many instances',
      (metrics) =>
        range(100).map((i) =>
          metrics.add(
            collector(() => 0, [one('a')]),
            { i },
          ),
        ),
    ],
  ])('does not let a collector with %s starve a later collector of `maxSeries`', (_, flood) => {
    const metrics = new Metrics({ maxSeries: 10 });
    flood(metrics);
    metrics.add(collector(() => 0, [wide('lag'), one('has_leader')]));
    const lines = linesOf(metrics.render().body);
    expect(lines).toHaveLength(10 + 2);
    expect(lines).toEqual(expect.arrayContaining(['has_leader 1', 'quorate_metrics_missing_series 191']));
  });

  it('keeps only the first of two duplicate series', () => {
    const metrics = new Metrics();
    const rows = [
      ['x', 1],
      ['x', 2],
    ] as const;
    metrics.add(collector(() => rows, [gauge('a', 'A.', ['p'], (all) => all)]));
    expect(linesOf(metrics.render().body)[0]).toBe('a{p="x"} 1');
    expect(metrics.render().body).not.toContain('a{p="x"} 2');
  });

  it('leaves out a counter that is NaN or negative, which OpenMetrics forbids', () => {
    const metrics = new Metrics({ onError: () => {} });
    metrics.add(collector(() => NaN, [counter('a_total', 'A.', (a) => a), counter('b_total', 'B.', () => -1)]));
    expect(metrics.render().body).not.toMatch(/^[ab]_total/m);
  });

  it('merges the metrics of several workers and keeps their labels', () => {
    const workers = ['1', '2'].map((worker) => {
      const metrics = new Metrics({ labels: { worker } });
      metrics.add(jobs(Number(worker) * 10));
      metrics.add(collector(() => 0, [gauge('endless', 'Endless.', () => Infinity)]));
      return JSON.parse(JSON.stringify(metrics.collect())) as ReturnType<Metrics['collect']>;
    });
    const { body } = renderMetrics(workers.flat());
    expect(linesOf(body).slice(0, 2)).toEqual(['jobs{worker="1"} 10', 'jobs{worker="2"} 20']);
    expect(body.match(/# TYPE jobs /g)).toHaveLength(1);
  });
});

describe('Metrics validation', () => {
  const add = (metric: ReturnType<typeof gauge>, labels = {}) => {
    new Metrics().add(
      collector(() => 0, [metric]),
      labels,
    );
  };

  it.each(['', '1x', 'a-b', 'a.b', 'x_total', 'x_count', 'x_bucket', 'ä'])('rejects the gauge name %j', (name) => {
    expect(() => add(gauge(name, 'X.', () => 1))).toThrow(/name is .* it must be/);
  });

  it('rejects a counter name without `_total`', () => {
    expect(() => add(counter('x', 'X.', () => 1))).toThrow(
      'name is "x"; it must be a name that ends in _total, as for every counter',
    );
  });

  it.each(['le', '__name__', 'a-b', ''])('rejects the label name %j', (label) => {
    expect(() => add(gauge('x', 'X.', [label], () => []))).toThrow(/labels is/);
    expect(() =>
      add(
        gauge('x', 'X.', () => 1),
        { [label]: 'a' },
      ),
    ).toThrow(/labels is/);
    expect(() => new Metrics({ labels: { [label]: 'a' } })).toThrow(/labels is/);
  });

  it('rejects two collectors with the same metrics and labels', () => {
    const metrics = new Metrics();
    metrics.add(jobs(1), { a: '1', b: '2' });
    expect(() => metrics.add(jobs(2), { b: '2', a: '1' })).toThrow(/labels is "a=1, b=2"; it must be different/);
    expect(() => metrics.add(jobs(2), { a: '1', b: '3' })).not.toThrow();
  });

  it("rejects a histogram that reuses a counter's name", () => {
    const metrics = new Metrics();
    metrics.add(collector(() => 0, [counter('jobs_total', 'Jobs.', () => 1)]));
    const other = { ...gauge('x', 'X.', () => 1), name: 'jobs_total', type: 'counter' as const };
    expect(() =>
      metrics.add(
        collector(() => 0, [{ ...other, type: 'histogram' }]),
        { a: '1' },
      ),
    ).toThrow(/name is/);
  });

  it.each([{ maxSeries: 0 }, { maxSeries: NaN }])('rejects the options %j', (options) => {
    expect(() => new Metrics(options)).toThrow(/must be/);
  });
});

it('rejects a metric name with two types, and a duplicate label name', () => {
  const metrics = new Metrics({ labels: { worker: '1' } });
  metrics.add(
    collector(() => 1, [gauge('jobs', 'Jobs.', (n) => n)]),
    { queue: 'a' },
  );
  expect(() => metrics.add(collector(() => 1, [histogram('jobs', 'Jobs.', () => null)]))).toThrow(
    'another collector defines jobs',
  );
  expect(() => metrics.add(collector(() => 1, [counter('runs_total', 'Runs.', ['worker'], () => [])]))).toThrow(
    'different names',
  );
});

describe('collector output', () => {
  const OPEN = 'application/openmetrics-text';
  const counted = (limits: readonly number[], value = 3): Histogram => {
    const values = new Histogram(limits);
    values.add(value);
    return values;
  };

  function scrape(shown: Metric[], accept?: string, read = (): unknown => 0) {
    const errors: string[] = [];
    const metrics = new Metrics({ onError: (error) => errors.push(String(error)) });
    metrics.add(collector(read, shown));
    const { body } = metrics.render(accept);
    expect(body).toContain(`quorate_metrics_errors_total ${errors.length}\n`);
    return { body, lines: linesOf(body).slice(0, -2), errors };
  }

  it.each(['42', '42.00', 42n])('accepts %o as a number', (value) => {
    expect(scrape([gauge('a', 'A.', () => value as never)])).toMatchObject({ lines: ['a 42'], errors: [] });
  });

  it.each<[typeof gauge, string, () => unknown]>([
    [gauge, 'a', () => ''],
    [gauge, 'a', () => 'many'],
    [gauge, 'a', () => new Date(0)],
    [gauge, 'a', () => Promise.resolve(1)],
    [gauge, 'a', () => Promise.reject(new Error('broken'))],
    [counter, 'a_total', () => -1],
    [counter, 'a_total', () => NaN],
    [histogram, 'a', () => 1],
    [gauge, 'a', () => ({ then() {}, catch: () => expect.unreachable() })],
    [histogram, 'a', () => ({})],
    [histogram, 'a', () => ({ limits: [1, 2], within: [1], count: 1, sum: 0 })],
    [histogram, 'a', () => ({ limits: [NaN], within: [1], count: 1, sum: 0 })],
    [histogram, 'a', () => ({ limits: [1], within: [0.5], count: 1, sum: 0 })],
    [histogram, 'a', () => ({ limits: [1], within: [2], count: 1, sum: 0 })],
    [histogram, 'a', () => ({ limits: [1], within: [1], count: 1, sum: NaN })],
    [histogram, 'a', () => ({ limits: [1], within: [1], count: 1, sum: null })],
    [histogram, 'a', () => ({ limits: [2, 1], within: [0, 0], count: 0, sum: 0 })],
    [histogram, 'a', () => ({ limits: [1, 2], within: [2, 1], count: 3, sum: 0 })],
  ])('reports an invalid value and keeps the other series (%#)', (make, name, read) => {
    const wrong = make(name, 'A.', ['p'], () => [
      ['x', read() as never],
      ['y', read() as never],
      ['z', null],
    ]);
    const { lines, errors } = scrape([wrong, gauge('b', 'B.', () => 1)]);
    expect([lines, errors]).toEqual([['b 1'], [expect.stringContaining(`${name} is `)]]);
  });

  it('reports an error when a collector returns a promise or a row with too few labels', () => {
    const rejected = (): never => Promise.reject(new Error('broken')) as never;
    expect(scrape([gauge('a', 'A.', () => null)], OPEN, rejected).errors).toEqual([expect.stringContaining('promise')]);
    expect(scrape([gauge('a', 'A.', ['p'], rejected)]).errors).toEqual([expect.stringContaining('promise')]);
    const { lines, errors } = scrape([gauge('a', 'A.', ['p'], () => [[1], ['x', 2]])]);
    expect([lines, errors]).toEqual([['a{p="x"} 2'], [expect.stringContaining('a row of a')]]);
  });

  it('accepts a gauge whose name ends in `_info`', () => {
    expect(scrape([gauge('a_info', 'A.', ['version'], () => [['1.4', 1]])]).lines).toEqual(['a_info{version="1.4"} 1']);
  });

  it('accepts histogram limits that are unsorted, duplicated or Infinity', () => {
    expect(scrape([histogram('a', 'A.', () => counted([1e21, Infinity, 2.5, 5, 5]).status())]).lines).toEqual([
      ...['2.5"} 0', '5.0"} 1', '1e+21"} 1', '+Inf"} 1'].map((end) => `a_bucket{le="${end}`),
      'a_sum 3',
      'a_count 1',
    ]);
    expect(() => new Histogram([NaN])).toThrow('limits');
  });

  it.each([counted([-1]), counted([1], -3)])(
    "omits a histogram's sum in OpenMetrics if the sum can decrease (%#)",
    (values) => {
      const shown = [histogram('a', 'A.', () => values as never)];
      expect(scrape(shown, OPEN).body).not.toMatch(/a_sum|a_count/);
      expect(scrape(shown).body).toMatch(/a_sum .*\na_count 1/);
    },
  );

  it.each([
    ['a_total', gauge('a', 'A.', () => 1)],
    ['a_total', histogram('a', 'A.', () => counted([1]).status())],
    ['a_count_total', histogram('a', 'A.', () => counted([1]).status())],
    ['a_total_total', counter('a_total', 'A.', () => 1)],
    ['a_created_total', counter('a_total', 'A.', () => 1)],
  ])('types %s as `unknown` in OpenMetrics when its name clashes with another metric (%#)', (name, other) => {
    const shown = [counter(name, 'B.', () => 7), other];
    expect(scrape(shown, OPEN).body).toContain(`# TYPE ${name} unknown\n${name} 7\n`);
    expect(scrape(shown).body).toContain(`# TYPE ${name} counter\n`);
  });

  it('rejects two types for one name', () => {
    expect(() => scrape([gauge('a', 'A.', () => 1), histogram('a', 'A.', () => null)])).toThrow('must be gauge');
  });
});

it('adding a collector does not rescan the existing collectors', () => {
  const metrics = new Metrics();
  let looks = 0;
  const { read, metrics: shown } = jobs(1);
  metrics.follow(() => {});
  metrics.add({
    read,
    get metrics() {
      looks++;
      return shown;
    },
  });
  looks = 0;
  metrics.add(jobs(2), { queue: 'mail' })();
  expect(looks).toBe(0);
});

it("calling a collector's remove function twice does not remove any other collector", () => {
  const metrics = new Metrics();
  const [remove] = ['a', 'b', 'c'].map((queue) => metrics.add(jobs(1), { queue }));
  remove!();
  metrics.add(jobs(2), { queue: 'a' });
  remove!();
  for (const queue of 'abc') expect(() => metrics.add(jobs(3), { queue })).toThrow('must be different');
});

it('removing a collector frees all its names, and notifies all `follow` listeners', () => {
  const metrics = new Metrics();
  const sizes: number[] = [];
  const gauges = [...'abc'].map((name) => gauge(name, 'A.', () => 1));
  const remove = metrics.add(collector(() => 0, gauges));
  for (const at of [0, 1, 2]) metrics.follow(({ size }) => (sizes[at] = size));
  expect(sizes).toEqual([5, 5, 5]);
  remove();
  expect(sizes).toEqual([2, 2, 2]);
});

it("omits a worker's samples when its metric type conflicts with the other workers", () => {
  const families = (['gauge', 'counter', 'gauge'] as const).map((type, value) => ({
    name: 'a',
    help: 'A.',
    type,
    samples: [{ labels: { worker: String(value) }, value }],
  }));
  expect(linesOf(renderMetrics(families).body)).toEqual(['a{worker="0"} 0', 'a{worker="2"} 2']);
});
