import type { MetricFamily } from './family.ts';

/**
 * Decides how many time series each metric family may report, so that the total stays within `budget`. Uses max-min
 * fairness, first among the groups and then among each group's families: the share that a small family does not need
 * goes to the others, so only the largest families are truncated, regardless of order.
 */
export function shareSeries(groups: readonly (readonly MetricFamily[])[], budget: number): Map<MetricFamily, number> {
  const sizeOf = ({ samples }: MetricFamily): number => samples.length;
  const groupShares = share(groups, (group) => group.reduce((sum, family) => sum + sizeOf(family), 0), budget);
  return new Map(groupShares.flatMap(([group, groupBudget]) => share(group, sizeOf, groupBudget)));
}

/** Divides `budget` among the items with max-min fairness. No item gets more than its size. */
function share<Item>(items: readonly Item[], sizeOf: (item: Item) => number, budget: number): [Item, number][] {
  const sized = items.map((item) => [item, sizeOf(item)] as const).sort(([, a], [, b]) => a - b);
  let remaining = budget;
  return sized.map(([item, size], index) => {
    const allocated = Math.min(size, Math.ceil(remaining / (sized.length - index)));
    remaining -= allocated;
    return [item, allocated];
  });
}
