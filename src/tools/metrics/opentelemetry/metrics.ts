import { checkOptionKeys } from '../../../core/options.ts';
import { seriesOf, type MetricFamily } from '../family.ts';
import type { Metrics } from '../metrics.ts';
import { checkOpenTelemetry, type Attributes, type OpenTelemetryApi, type OpenTelemetryOptions } from './api.ts';

/** An OpenTelemetry observable instrument. This type and `Meter` declare only the members that are needed here. */
interface Instrument {
  readonly addCallback: unknown;
}

/** How many gauges that have vanished are still reported as 0. */
const MAX_VANISHED = 1000;

type MetricDescriptor = Omit<MetricFamily, 'samples'>;
type BatchCallback = (result: { observe(instrument: Instrument, value: number, attributes: Attributes): void }) => void;

interface Meter {
  createObservableGauge(name: string, options: object): Instrument;
  createObservableCounter(name: string, options: object): Instrument;
  addBatchObservableCallback(read: BatchCallback, instruments: readonly Instrument[]): void;
  removeBatchObservableCallback(read: BatchCallback, instruments: readonly Instrument[]): void;
}

/**
 * Exports all metrics to OpenTelemetry, under their Prometheus names. The OpenTelemetry API does not accept aggregated
 * histograms, so each histogram becomes counters that end in `_bucket`, `_sum` and `_count`. Call it once, after the
 * SDK has started. Collectors that you add later are exported too.
 *
 * With more than 133 RPC methods, the buckets of `exportMetrics` exceed the OpenTelemetry SDK's default of 2,000 series
 * per instrument. Raise its `aggregationCardinalityLimit`.
 *
 * Some exporters add `_total` to the counters of a histogram.
 *
 * @throws InvalidOptionError
 */
export function exportMetrics(metrics: Metrics, api: OpenTelemetryApi, options?: OpenTelemetryOptions): void {
  checkOptionKeys('exportMetrics', options, 'log');
  const meter = checkOpenTelemetry(api, 'metrics', options).metrics.getMeter('quorate') as Meter;
  const instruments = new Map<string, Instrument>();
  const add = (name: string, { type, help: description }: MetricDescriptor): void => {
    const unit = /_seconds(_|$)/.test(name) ? 's' : /_bytes(_|$)/.test(name) ? 'By' : '1';
    const create = type === 'gauge' ? 'createObservableGauge' : 'createObservableCounter';
    if (!instruments.has(name)) instruments.set(name, meter[create](name, { description, unit }));
  };
  // The SDK repeats the last value of a series that is no longer observed, so a gauge that has vanished is set to 0.
  const gauges = new Map<string, readonly [Instrument, Attributes]>();
  const read: BatchCallback = (result) => {
    const vanished = new Map(gauges);
    for (const { name, type, samples } of metrics.collect()) {
      for (const [seriesName, value, labels] of samples.flatMap((sample) => [...seriesOf(name, sample)])) {
        const instrument = instruments.get(seriesName);
        if (instrument === undefined) continue;
        result.observe(instrument, value, labels);
        if (type !== 'gauge') continue;
        const key = JSON.stringify([seriesName, labels]);
        if (!vanished.delete(key)) gauges.set(key, [instrument, labels]);
      }
    }
    for (const [instrument, labels] of vanished.values()) result.observe(instrument, 0, labels);
    // They are remembered, because each reader of the SDK collects separately.
    for (const key of [...vanished.keys()].slice(0, -MAX_VANISHED)) gauges.delete(key);
  };
  metrics.follow((families) => {
    const before = [...instruments.values()];
    for (const family of families.values()) for (const name of namesOf(family)) add(name, family);
    if (instruments.size === before.length) return;
    // A callback may observe only the instruments that it was added with.
    if (before.length > 0) meter.removeBatchObservableCallback(read, before);
    meter.addBatchObservableCallback(read, [...instruments.values()]);
  });
}

function namesOf({ type, name }: MetricDescriptor): readonly string[] {
  return type === 'histogram' ? [`${name}_bucket`, `${name}_sum`, `${name}_count`] : [name];
}
