/**
 * Tells a hung server from a slow one among hedged requests. An attempt that loses to its hedge is aborted, and shows
 * only that its server was slower. The server seems to hang if other attempts have been open on it for much longer.
 */
import type { Clock } from '../../core/clock.ts';
import type { RequestResult } from '../balancer.ts';
import { historyOf } from './request-history.ts';

/**
 * The result of a lost attempt whose server seems to hang. Only `OutlierEjection`, which compares it by identity, counts
 * it as a failure.
 */
export const OUTRUN_WHILE_HUNG: RequestResult = { failed: false, aborted: true };

/** How long the other attempts must have been open: this many milliseconds, and this many times as long as the loser. */
const MIN_HANG_MS = 1000;
const MIN_HANG_FACTOR = 10;

/** Records the start of an attempt. Call the result when the attempt ends; it returns whether the server seems to hang. */
export function watchAttempt(balancer: object, node: string, clock: Clock): (hasSucceeded: boolean) => boolean {
  const attempt = { startedAt: clock.now() };
  const byNode = (historyOf(balancer).openAttempts ??= new Map<string, Set<typeof attempt>>());
  const watched = byNode.getOrInsertComputed(node, () => new Set()).add(attempt);
  return (hasSucceeded) => {
    watched.delete(attempt);
    if (hasSucceeded || byNode.get(node)?.size === 0) byNode.delete(node);
    // One or two old attempts may just be long requests.
    const [, , third] = byNode.get(node) ?? [];
    if (third === undefined) return false;
    const now = clock.now();
    return now - third.startedAt >= Math.max(MIN_HANG_MS, MIN_HANG_FACTOR * (now - attempt.startedAt));
  };
}
