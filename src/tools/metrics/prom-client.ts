import { InvalidOptionError } from '../../core/errors.ts';
import { seriesOf, type Labels, type MetricFamily } from './family.ts';
import { chooseFormat, familyName, reservedNames, type ExpositionFormat, type MetricIdentity } from './format.ts';
import type { Metrics } from './metrics.ts';
import { mergeFamilies } from './render.ts';

/** The part of a `prom-client` `Registry` that this library uses. */
export interface PromClientRegistry {
  readonly contentType: string;
  /** Adds a metric. */
  registerMetric(metric: never): void;
  /** Removes a metric. */
  removeSingleMetric(name: string): void;
  /** Returns the registered metrics. */
  getMetricsAsArray(): readonly { readonly name: string; readonly type: unknown }[];
}

/**
 * Adds all metrics to a `prom-client` registry: `registerMetrics(metrics, register)`. The registry stays up to date as
 * collectors are added or removed. Collectors are read once per scrape.
 *
 * @returns a function that removes the metrics from the registry
 * @throws InvalidOptionError if the registry already has a metric with one of the names. A later `metrics.add` throws
 * the same error for such a name
 */
export function registerMetrics(metrics: Metrics, registry: PromClientRegistry): () => void {
  let scrape: Promise<Scrape> | undefined;
  // The registry reads each metric separately, but all in the same tick. Caching the result for that tick calls
  // `collect()` only once per scrape.
  const read = (): Promise<Scrape> =>
    (scrape ??= Promise.resolve().then(() => {
      scrape = undefined;
      const families = mergeFamilies(metrics.collect());
      const format = chooseFormat(registry.contentType);
      return { families, format, headerOf: format.headers([...families.values()]) };
    }));
  const syncRegistry = (wanted: ReadonlyMap<string, MetricDescriptor>): void => {
    // Query the registry each time, because the application may have cleared it.
    const all = registry.getMetricsAsArray() as readonly (MetricIdentity & { readonly owner?: Metrics })[];
    const registered = new Set(all.filter(({ owner }) => owner === metrics).map(({ name }) => name));
    const added = [...wanted.values()].filter(({ name }) => !registered.has(name));
    checkNames(
      added,
      all.filter(({ owner }) => owner !== metrics),
    );
    for (const name of registered) if (!wanted.has(name)) registry.removeSingleMetric(name);
    for (const metric of added) registry.registerMetric(toPromClientMetric(metric, metrics, read) as never);
  };
  const stop = metrics.follow(syncRegistry);
  return () => {
    stop();
    syncRegistry(new Map());
  };
}

type MetricDescriptor = Omit<MetricFamily, 'samples'>;

/** The values of one scrape, and the registry's output format. */
interface Scrape {
  readonly families: ReturnType<typeof mergeFamilies>;
  readonly format: ExpositionFormat;
  readonly headerOf: ReturnType<ExpositionFormat['headers']>;
}

/**
 * Checks that no added metric has a name that collides with another metric in the registry.
 *
 * @throws InvalidOptionError
 */
function checkNames(added: readonly MetricIdentity[], others: readonly MetricIdentity[]): void {
  const namesOf = (metric: MetricIdentity): string[] => [familyName(metric), ...reservedNames(metric)];
  const ownerByName = new Map(others.flatMap((other) => namesOf(other).map((name) => [name, other.name])));
  for (const metric of added) {
    const other = ownerByName.get(namesOf(metric).find((name) => ownerByName.has(name)) ?? '');
    if (other !== undefined)
      throw new InvalidOptionError('name', metric.name, `a different name, because the registry already has ${other}`);
  }
}

/** Wraps a metric in an object that a registry accepts as a `prom-client` metric. */
function toPromClientMetric(metric: MetricDescriptor, owner: Metrics, read: () => Promise<Scrape>): object {
  const { name, help, type } = metric;
  const valuesOf = (
    { families }: Scrape,
    format?: ExpositionFormat,
  ): { metricName?: string; labels: Labels; value: number }[] =>
    Array.from(families.get(name)?.samples.values() ?? []).flatMap((sample) =>
      Array.from(seriesOf(name, sample, format?.hasSum), ([metricName, value, labels]) => ({
        ...(type === 'histogram' && { metricName }),
        labels,
        value,
      })),
    );
  return {
    owner,
    type,
    help,
    get name() {
      return name;
    },
    // Ignore writes: for OpenMetrics, the registry would permanently strip `_total` from a counter's name.
    set name(_) {},
    get: async () => ({ name, help, type, aggregator: 'sum', values: valuesOf(await read()) }),
    async getForPromString() {
      const scrape = await read();
      return { ...scrape.headerOf(metric), help, values: valuesOf(scrape, scrape.format) };
    },
    reset() {},
  };
}
