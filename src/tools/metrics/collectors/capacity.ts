import type { Capacity } from '../../../replication/state/capacity.ts';
import type { Metric, MetricRow } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';

/**
 * Defines a gauge of one capacity field, labelled by resource. With `unit`, it includes only the resources that are
 * measured in that unit.
 */
function byResource(
  name: string,
  help: string,
  field: 'used' | 'limit' | 'isNearlyFull',
  unit?: Capacity['unit'],
): Metric<readonly Capacity[]> {
  const read = (capacities: readonly Capacity[]): MetricRow[] =>
    capacities
      .filter((entry) => unit === undefined || entry.unit === unit)
      .map((entry) => [entry.resource, Number(entry[field])]);
  return { name, help, type: 'gauge', labels: ['resource'], read };
}

/** Collects how full the quotas, heap and disk of a member are. `appMetrics` includes it. */
export function capacityMetrics(member: {
  status(): { readonly capacity?: readonly Capacity[] };
}): Collector<readonly Capacity[]> {
  return collector(
    () => member.status().capacity ?? [],
    [
      byResource('quorate_capacity_bytes', 'Bytes in use, without history that gives way.', 'used', 'bytes'),
      byResource('quorate_capacity_max_bytes', 'The limit of quorate_capacity_bytes.', 'limit', 'bytes'),
      byResource('quorate_capacity_keys', 'Keys in use.', 'used', 'keys'),
      byResource('quorate_capacity_max_keys', 'The limit of quorate_capacity_keys.', 'limit', 'keys'),
      byResource('quorate_capacity_nearly_full', 'Whether an operator should act.', 'isNearlyFull'),
    ],
  );
}
