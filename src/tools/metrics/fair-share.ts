import type { MetricFamily } from './family.js';

/**
 * How many series each family may show, so that all together have at most `room`. The groups get equal shares, and within a group the
 * families; what a small one does not need goes to the others. So the largest are cut, whichever came first.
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
