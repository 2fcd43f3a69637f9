/** Keyset pagination over the transactions in one state, for the status page. */
import { hasEnded, type BrowsePosition, type BrowseQuery, type TransactionRecord } from './store.ts';

/** Whether a filter selects ended transactions. */
export function selectsEnded(filter: BrowseQuery['filter']): boolean {
  return filter !== 'stuck' && hasEnded(filter);
}

export function matchesFilter(
  { state, problem }: Pick<TransactionRecord, 'state' | 'problem'>,
  filter: BrowseQuery['filter'],
): boolean {
  return filter === 'stuck' ? problem !== null && !hasEnded(state) : state === filter;
}

export function byPosition([leftTime, leftId]: BrowsePosition, [rightTime, rightId]: BrowsePosition): number {
  return leftTime - rightTime || Number(leftId > rightId) - Number(leftId < rightId);
}

/** Takes one page from positions that are ordered by time. Those with the same time may come in any order. */
export function takePage(positions: Iterable<BrowsePosition>, { after, limit }: BrowseQuery): BrowsePosition[] {
  const page: BrowsePosition[] = [];
  for (const position of positions) {
    if (page.length >= limit && position[0] !== page.at(-1)?.[0]) break;
    if (after === null || byPosition(position, after) > 0) page.push(position);
  }
  return page.sort(byPosition).slice(0, limit);
}
