/**
 * Helpers for load-balancing strategies that must skip a server (a `Member`) because it is full, or because the current
 * request excludes it. Such servers stay in the strategy's schedule. The strategy makes its usual choice, and considers
 * the other servers only if the chosen server cannot be picked.
 */
import type { PickView } from './balancer.ts';
import type { Member } from './members.ts';

/** A substitute for a slow or overloaded server must have more than this fraction of that server's weight. */
export const MIN_RELATIVE_WEIGHT = 1 / 3;

/** Whether a request with these restrictions may use the server. */
export function canPick(member: Member, view: PickView | undefined): boolean {
  return member.reasons === 0 && !view?.excluded.has(member.node);
}

/**
 * Picks one of the candidates by smooth weighted round robin. Strategies with a schedule use it for retries, and when the
 * scheduled server is full. It keeps separate state (`credit`), so these picks do not disturb the main schedule.
 * It skips the servers that the request may not use, and returns the first if that leaves none.
 */
export function pickByCredit<M extends Member>(members: readonly M[], view?: PickView): M {
  let total = 0;
  for (const member of members) if (canPick(member, view)) total += member.weight;
  let best = members[0]!;
  let most = -Infinity;
  for (const member of members)
    if (canPick(member, view) && (member.credit += member.weight / total) > most) most = (best = member).credit;
  if (total > 0) best.credit--;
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

/**
 * Whether a server that was drawn by weight should leave its request to another server, because it has more than its
 * share of the open requests. Between unequal weights, the margin is one request of the lighter server. Without that
 * margin, a canary would lose requests whenever it has one open, and get extra ones whenever it is idle.
 */
export function isBusier(drawn: Member, other: Member): boolean {
  if (drawn.weight === other.weight) return drawn.inFlight > other.inFlight;
  const margin = 1 / Math.min(drawn.weight, other.weight);
  return drawn.inFlight / drawn.weight >= (other.inFlight + 1) / other.weight + margin;
}
