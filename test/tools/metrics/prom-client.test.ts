import { expect, it, vi } from 'vitest';
import { collector, counter, gauge, histogram, Metrics, registerMetrics } from '../../../src/entries/metrics.ts';

interface Registered {
  readonly name: string;
  readonly type: string;
  reset?(): void;
  get?(): Promise<object>;
  getForPromString?(): Promise<object>;
}

const OPEN = 'application/openmetrics-text; version=1.0.0';
const jobs = (read = () => 1) => collector(read, [gauge('jobs', 'Jobs.', (count) => count)]);

/** Registers a `Metrics` with a mock registry that already contains a histogram named `http`. */
function mockRegistry(contentType = 'text/plain') {
  const all = new Map<string, Registered>([['http', { name: 'http', type: 'histogram' }]]);
  const metrics = new Metrics();
  const stop = registerMetrics(metrics, {
    contentType,
    registerMetric(metric: Registered) {
      if (all.has(metric.name)) throw new Error(`${metric.name} is registered twice`);
      all.set(metric.name, metric);
    },
    removeSingleMetric: (name) => void all.delete(name),
    getMetricsAsArray: () => [...all.values()],
  });
  return { all, metrics, stop };
}

it('a registry keeps a metric until the last of its collectors is removed', () => {
  const { all, metrics } = mockRegistry();
  const removals = ['a', 'b', 'c'].map((queue) => metrics.add(jobs(), { queue }));
  expect(
    removals.map((remove) => {
      remove();
      return all.has('jobs');
    }),
  ).toEqual([true, true, false]);
});

it('unregistering removes all quorate metrics from the registry', () => {
  const { all, metrics, stop } = mockRegistry();
  expect(all.has('quorate_metrics_errors_total')).toBe(true);
  stop();
  metrics.add(jobs());
  expect([...all.keys()]).toEqual(['http']);
});

it.each(['http_total', 'http_count_total'])(
  "rejects %s because it clashes with the registry's `http` histogram",
  (name) => {
    const { metrics } = mockRegistry();
    expect(() => metrics.add(collector(() => 1, [counter(name, 'Calls.', () => 1)]))).toThrow('already has http');
    expect(metrics.render().body).not.toContain('http');
  },
);

it('each scrape of a registry reads the collectors once', async () => {
  const { all, metrics } = mockRegistry();
  const read = vi.fn(() => 1);
  metrics.add(jobs(read));
  for (const scrapes of [1, 2, 3]) {
    await Promise.all(['jobs', 'quorate_metrics_errors_total'].map((name) => all.get(name)!.get!()));
    expect(read).toHaveBeenCalledTimes(scrapes);
  }
});

it('a prom-client registry receives the series of all collectors with the `sum` aggregator', async () => {
  const { all, metrics } = mockRegistry();
  const values = [2, 3, 5].map((value) => ({ value, labels: { queue: `q${value}` } }));
  for (const { value, labels } of values)
    metrics.add(
      jobs(() => value),
      labels,
    );
  expect(await all.get('jobs')!.get!()).toEqual({
    name: 'jobs',
    help: 'Jobs.',
    type: 'gauge',
    aggregator: 'sum',
    values,
  });
});

it.each([
  ['text/plain', 'runs_total', ['bucket', 'bucket', 'sum', 'count']],
  [OPEN, 'runs', ['bucket', 'bucket']],
])("names series according to the registry's content type %s", async (type, name, endings) => {
  const { all, metrics } = mockRegistry(type);
  const drift = { limits: [-1], within: [2], count: 3, sum: -7 };
  metrics.add(collector(() => 1, [counter('runs_total', 'Runs.', () => 1), histogram('drift', 'Drift.', () => drift)]));
  expect(await all.get('runs_total')!.getForPromString!()).toMatchObject({ name });
  expect(await all.get('drift')!.getForPromString!()).toMatchObject({
    values: endings.map((end) => ({ metricName: `drift_${end}` })),
  });
});

it('a registered metric ignores renaming and `reset`, and has no values if its collector throws', async () => {
  const { all, metrics } = mockRegistry();
  metrics.add(jobs(() => JSON.parse('{')));
  const metric = Object.assign(all.get('jobs')!, { name: 'other' });
  metric.reset!();
  expect([metric.name, await metric.get!()]).toMatchObject(['jobs', { values: [] }]);
});
