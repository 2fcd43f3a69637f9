import { describe, expect, it } from 'vitest';
import { Cache } from '../../../src/entries/cache.ts';
import { Histogram } from '../../../src/entries/core.ts';
import {
  cacheMetrics,
  collector,
  counter,
  gauge,
  histogram,
  Metrics,
  registerMetrics,
  type Metric,
} from '../../../src/entries/metrics.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { promtool } from '../../tools/metrics/promtool.ts';
import { installFrameworks } from './install.ts';

installFrameworks();
const { AggregatorRegistry, Counter, Gauge, Registry } = await import('prom-client');

const collectorOf = (...shown: Metric[]) => collector((): unknown => 0, shown);
const seriesOf = (text: string): string[] =>
  text
    .split('\n')
    .filter((line) => !/^(#|$)/.test(line))
    .sort();

function setUp(contentType: string = Registry.PROMETHEUS_CONTENT_TYPE) {
  const registry = new Registry();
  registry.setContentType(contentType as never);
  new Counter({ name: 'orders_total', help: 'Orders.', registers: [registry] }).inc();
  const waits = new Histogram([0.5, 1]);
  waits.add(0.7);
  const metrics = new Metrics({ labels: { worker: '1' }, onError: () => {} });
  metrics.add(cacheMetrics(new Cache()), { cache: 'a"\\\n' });
  metrics.add(collectorOf(histogram('wait_seconds', 'Waits.', ['queue'], () => [['mail', waits.status()]])));
  const unregister = registerMetrics(metrics, registry);
  return { registry, metrics, unregister };
}

describe.each([Registry.PROMETHEUS_CONTENT_TYPE, Registry.OPENMETRICS_CONTENT_TYPE])(
  'a prom-client registry with content type %s',
  (type) => {
    it('returns both its own series and those of `metrics.render()` on every scrape', async () => {
      const { registry, metrics } = setUp(type);
      metrics.add(cacheMetrics(new Cache()), { cache: 'b' });
      metrics.add(
        collectorOf(
          gauge('jobs', 'Now.', () => 1),
          counter('jobs_total', 'Ever.', () => 2),
        ),
      );
      metrics.add(collectorOf(histogram('skew_seconds', 'Skew.', () => new Histogram([-1, 1]).status())));
      const { body } = metrics.render(type);
      for (const text of [await registry.metrics(), await registry.metrics()]) {
        expect(seriesOf(text)).toEqual(seriesOf(`${body}orders_total 1`));
        expect(text.split('\n')).toEqual(expect.arrayContaining(body.match(/^# TYPE .*/gm)!));
      }
    });

    it('includes a collector from when it is added until it is removed', async () => {
      const { registry, metrics, unregister } = setUp(type);
      await registry.metrics();
      const remove = metrics.add(collectorOf(counter('late_total', 'Late.', () => 1)));
      expect(await registry.metrics()).toContain('late_total{worker="1"} 1');
      remove();
      expect(await registry.metrics()).not.toContain('late');
      unregister();
      metrics.add(collectorOf(gauge('later', 'Later.', () => 1)));
      expect(seriesOf(await registry.metrics())).toEqual(['orders_total 1']);
    });

    it("applies the registry's default labels in text and JSON output", async () => {
      const { registry } = setUp(type);
      registry.setDefaultLabels({ app: 'shop', worker: '0' });
      expect(await registry.metrics()).toContain('wait_seconds_bucket{worker="1",queue="mail",le="1.0",app="shop"} 1');
      expect(await registry.getMetricsAsJSON()).toContainEqual(
        expect.objectContaining({
          name: 'quorate_metrics_errors_total',
          type: 'counter',
          values: [{ labels: { app: 'shop', worker: '1' }, value: 0 }],
        }),
      );
    });

    it.each([gauge('orders', 'A.', () => 1), counter('orders_total', 'A.', () => 1)])(
      'rejects $name, which clashes with the existing orders_total, and changes nothing',
      async (metric) => {
        const { registry, metrics, unregister } = setUp(type);
        const before = await registry.metrics();
        const both = collectorOf(
          gauge('harmless', 'A.', () => 1),
          metric,
        );
        expect(() => metrics.add(both)).toThrow('the registry already has orders');
        expect(await registry.metrics()).toBe(before);
        unregister();
        metrics.add(both);
        expect(() => registerMetrics(metrics, registry)).toThrow('the registry already has orders');
        expect(registry.getMetricsAsArray()).toHaveLength(1);
      },
    );
  },
);

describe('a prom-client registry', () => {
  it('reads each collector once per scrape, and isolates a failing collector', async () => {
    const { registry, metrics } = setUp();
    let reads = 0;
    metrics.add(collector(() => ++reads, [gauge('a', 'A.', (n) => n), gauge('b', 'B.', (n) => n)]));
    metrics.add(collectorOf(gauge('c', 'C.', () => 'many' as never)));
    await registry.metrics();
    expect(seriesOf(await registry.metrics())).toEqual(
      expect.arrayContaining(['a{worker="1"} 2', 'b{worker="1"} 2', 'quorate_metrics_errors_total{worker="1"} 2']),
    );
  });

  it('supports reset, merge and aggregate, and reserves the registered metric names', async () => {
    const { registry } = setUp();
    registry.resetMetrics();
    expect(await Registry.merge([registry]).metrics()).toBe(await registry.metrics());
    const workers = [await registry.getMetricsAsJSON(), await registry.getMetricsAsJSON()];
    expect(await AggregatorRegistry.aggregate(workers).metrics()).toMatch(/^wait_seconds_count\{.*\} 2$/m);
    expect(() => new Gauge({ name: 'wait_seconds', help: 'A.', registers: [registry] })).toThrow('already');
  });

  it('can be reused after `clear()`', async () => {
    const { registry, metrics, unregister } = setUp();
    registry.clear();
    registerMetrics(metrics, registry);
    metrics.add(collectorOf(gauge('late', 'Late.', () => 1)));
    expect(await registry.metrics()).toContain('late{worker="1"} 1');
    registry.clear();
    new Gauge({ name: 'late', help: 'Its own.', registers: [registry] }).set(2);
    unregister();
    expect(seriesOf(await registry.metrics())).toEqual(['late 2']);
  });

  it.runIf(isInstalled('prometheus'))('produces output that passes `promtool check metrics`', async () => {
    expect(promtool(['check', 'metrics'], await setUp().registry.metrics())).toBe('');
  });
});
