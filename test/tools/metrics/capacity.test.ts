import { expect, it } from 'vitest';
import type { Capacity } from '../../../src/replication/state/capacity.ts';
import { capacityMetrics } from '../../../src/tools/metrics/collectors/capacity.ts';
import { Metrics } from '../../../src/tools/metrics/metrics.ts';

function samplesOf(status: { capacity?: Capacity[] }): string[] {
  const metrics = new Metrics();
  metrics.add(capacityMetrics({ status: () => status }));
  return metrics.render().body.match(/^quorate_capacity.*/gm) ?? [];
}

it('`capacityMetrics` reports the usage and limit of each resource in its own unit', () => {
  const capacity: Capacity[] = [
    { member: 'a', remedy: '', resource: 'disk', unit: 'bytes', used: 90, limit: 100, isNearlyFull: true },
    { member: 'a', remedy: '', resource: 'stream-keys', unit: 'keys', used: 3, limit: 7, isNearlyFull: false },
  ];
  expect(samplesOf({ capacity }).sort()).toEqual([
    'quorate_capacity_bytes{resource="disk"} 90',
    'quorate_capacity_keys{resource="stream-keys"} 3',
    'quorate_capacity_max_bytes{resource="disk"} 100',
    'quorate_capacity_max_keys{resource="stream-keys"} 7',
    'quorate_capacity_nearly_full{resource="disk"} 1',
    'quorate_capacity_nearly_full{resource="stream-keys"} 0',
  ]);
});

it('`capacityMetrics` has no samples for a member that reports no capacity', () => {
  expect(samplesOf({})).toEqual([]);
});
