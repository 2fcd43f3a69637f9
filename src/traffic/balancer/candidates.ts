/**
 * How strategies handle servers that are full, or excluded by the request. Such servers stay in a strategy's schedule.
 * The strategy makes its usual choice, and looks at the other candidates only if that server cannot be picked.
 */
import { NoNodeError } from './balancer.js';
import type { Member } from './members.js';
import type { TakesView } from './pick-view.js';

/** Whether the current request may get this server. */
export function canPick({ pickView }: TakesView, member: Member): boolean {
  return member.reasons === 0 && !pickView?.excluded.has(member.node);
}

/** The servers that the current request may get. O(servers). @throws NoNodeError if there are none */
export function candidatesOf<M extends Member>(strategy: TakesView & { size: number }, active: readonly M[]): M[] {
  const candidates = active.filter((member) => canPick(strategy, member));
  if (candidates.length === 0) throw new NoNodeError(strategy.size);
  return candidates;
}

/**
 * Smooth weighted round robin over any subset of the servers. Weighted schedules use it for retries and in place of
 * full servers, so that those picks do not change the shares of the schedule itself.
 */
export function takeTurn<M extends Member>(candidates: readonly M[]): M {
  const total = candidates.reduce((sum, { weight }) => sum + weight, 0);
  for (const member of candidates) member.credit += member.weight / total;
  const best = candidates.reduce((a, b) => (b.credit > a.credit ? b : a));
  best.credit--;
  return best;
}

/** The running sums of the servers' weights, for a weighted draw with {@link searchSums}. */
export function runningSums(members: readonly Member[]): Float64Array {
  let sum = 0;
  return new Float64Array(members.map(({ weight }) => (sum += weight)));
}

/** The index of the first running sum above `point`, or the last index if rounding put `point` beyond the total. */
export function searchSums(sums: Float64Array, point: number): number {
  let low = 0;
  for (let high = sums.length - 1; low < high;) {
    const middle = (low + high) >> 1;
    if (sums[middle]! > point) high = middle;
    else low = middle + 1;
  }
  return low;
}
