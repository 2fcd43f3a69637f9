import type { MetricFamily } from './family.js';

/**
 * Divides a budget of series among metric families with max-min fairness: first among the groups, then among each
 * group's families. Unused shares are redistributed, so the largest families are truncated, regardless of order.
 */
export function shareSeries(groups: readonly (readonly MetricFamily[])[], room: number): Map<MetricFamily, number> {
  const sizeOf = ({ samples }: MetricFamily): number => samples.length;
  const ofGroups = share(groups, (group) => group.reduce((sum, family) => sum + sizeOf(family), 0), room);
  return new Map(ofGroups.flatMap(([group, its]) => share(group, sizeOf, its)));
}

function share<Item>(items: readonly Item[], sizeOf: (item: Item) => number, room: number): [Item, number][] {
  const sized = items.map((item) => [item, sizeOf(item)] as const).sort(([, a], [, b]) => a - b);
  let left = room;
  return sized.map(([item, size], at) => {
    const given = Math.min(size, Math.ceil(left / (sized.length - at)));
    left -= given;
    return [item, given];
  });
}
