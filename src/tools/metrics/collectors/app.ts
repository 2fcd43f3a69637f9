/**
 * Combines the collectors of an app's components into one. Workers, consumers and limiters come and go, so they are
 * listed again at each scrape: `workOf` lists the running workers and consumers, and the field `measured` of each is
 * the object to collect metrics from.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { workOf, type MetricsTarget } from '../../../core/waiting/work.ts';
import type { App } from '../../../services/app/app.ts';
import { partsOf, type AppParts } from '../../../services/app/create-app.ts';
import type { StoreMember } from '../../../services/coordination/embedded/replica.ts';
import type { Metric, MetricRow } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';
import { capacityMetrics } from './capacity.ts';
import { COUNTING_KEYS, type CountingOptions } from './counting.ts';
import { jobMetrics, workerMetrics } from './jobs.ts';
import { limitMetrics } from './policies.ts';
import { raftMetrics, sessionMetrics, storeMetrics } from './raft.ts';
import { consumerMetrics, entityMetrics, streamMetrics } from './streams.ts';
import { coordinatorGauges, countStore, storeGauges } from './transactions.ts';

/**
 * Collects the metrics of all parts of an app: its member, store, queues, streams, sagas, workers, consumers, entities
 * and rate limits. It includes those that are made later. Like `jobMetrics`, it counts in the background.
 *
 * Instances with identical labels are distinguished by a `number` label, starting at 1.
 *
 * Workers are labelled with `queue`, consumers with `stream` and `group`, entities with `entities`, and rate limits with
 * `limit`.
 *
 * @throws InvalidOptionError
 */
export function appMetrics(app: Pick<App, 'store' | 'jobs' | 'streams'>, options: CountingOptions = {}): Collector {
  const parts = partsOf(app);
  if (parts === undefined) throw new InvalidOptionError('app', app, 'the result of await openApp()');
  checkOptionKeys('appMetrics', options, COUNTING_KEYS);
  const countingOptions = pickOptions(options, COUNTING_KEYS);
  const { engine, limiters } = parts;
  const { member, store, jobs, streams } = engine;
  const targetsOf = (owner: object) => () => workOf([owner]).flatMap(({ measured }) => measured ?? []);
  const limits = (): MetricsTarget[] =>
    Array.from(limiters.values(), ({ name, limiter }) => ({ part: limiter, labels: [name] }));
  return combineCollectors([
    ...(member
      ? [raftMetrics(member), sessionMetrics(member), capacityMetrics(member), storeMetrics(store as StoreMember)]
      : []),
    ...sagaMetrics(parts, countingOptions),
    jobMetrics(jobs, countingOptions),
    streamMetrics(streams, countingOptions),
    collectEach(workerMetrics, ['queue'], targetsOf(jobs.engine)),
    collectEach(consumerMetrics, ['stream', 'group'], targetsOf(streams.engine)),
    collectEach(entityMetrics, ['entities'], targetsOf(store)),
    collectEach(limitMetrics, ['limit'], limits),
  ] as Collector[]);
}

/** Collects the counts of the stored sagas, and the coordinator's metrics once the app first uses `sagas`. */
function sagaMetrics(parts: AppParts, options: CountingOptions): Collector[] {
  const { transactions, store } = parts.engine;
  if (transactions === undefined) return [];
  const timing = { ...pickOptions(options, 'everyMs signal'), clock: options.clock ?? store.clock };
  const readCounts = countStore(transactions, () => parts.isDrained === true, timing);
  const onceStarted = (coordinatorGauges() as Metric[]).map((metric): Metric => ({
    ...metric,
    read: (status) => (status === undefined ? [] : metric.read(status)),
  }));
  return [
    collector<unknown>(() => parts.coordinator?.status(), onceStarted),
    collector<unknown>(() => ({ store: readCounts() }), storeGauges() as Metric[]),
  ];
}

function combineCollectors(collectors: readonly Collector[]): Collector {
  const metrics = collectors.flatMap(({ metrics }, index) =>
    metrics.map((metric): Metric => ({ ...metric, read: (sources) => metric.read((sources as unknown[])[index]) })),
  );
  return collector<unknown>(() => collectors.map(({ read }) => read()), metrics);
}

interface Reading<Source> {
  readonly labels: readonly string[];
  readonly source: Source;
}

/**
 * Creates one collector for a list of components (workers, consumers or limiters) that can change between scrapes.
 * Components with identical labels are distinguished by an extra label, `number`, which counts from 1.
 */
function collectEach<Source>(
  collectorOf: (part: never) => Collector<Source>,
  labelNames: readonly string[],
  list: () => readonly MetricsTarget[],
): Collector<Reading<Source>[]> {
  const read = (): Reading<Source>[] => {
    const counts = new Map<string, number>();
    return list().map(({ part, labels }) => {
      const number = (counts.get(labels.join()) ?? 0) + 1;
      counts.set(labels.join(), number);
      return { labels: [...labels, String(number)], source: collectorOf(part as never).read() };
    });
  };
  const { metrics } = collectorOf(undefined as never); // the metric definitions need no component
  return collector(
    read,
    metrics.map((metric) => ({
      ...metric,
      labels: [...labelNames, 'number', ...metric.labels],
      read: (readings) =>
        readings.flatMap(({ labels, source }) =>
          Array.from(metric.read(source), (row): MetricRow => [...labels, ...row]),
        ),
    })),
  );
}
