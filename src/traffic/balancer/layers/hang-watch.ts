/**
 * Tells a hung server from a slow one among hedged requests. An attempt that loses to its hedge is aborted, and shows
 * only that its server was slower. The server seems to hang if another attempt has been open on it for much longer.
 */
import type { Clock } from '../../../base/core/clock.js';
import type { RequestResult } from '../balancer.js';

/** The result of a lost attempt whose server seems to hang. Only `OutlierEjection` counts it as a failure. */
export const OUTRUN_WHILE_HUNG: RequestResult = { failed: false, aborted: true };

/** How long the other attempt must have been open: this many milliseconds, and this many times as long as the loser. */
const MIN_HANG_MS = 1000;
const MIN_HANG_FACTOR = 10;

/** For each balancer and server, one open attempt that began after the server's last success. */
const watchedAttempts = /* @__PURE__ */ new WeakMap<object, Map<string, { readonly startedAt: number }>>();

/** Records the start of an attempt. Call the result when the attempt ends; it returns whether the server seems to hang. */
export function watchAttempt(balancer: object, node: string, clock: Clock): (hasSucceeded: boolean) => boolean {
  const attempt = { startedAt: clock.now() };
  const watched = watchedAttempts.get(balancer) ?? watchedAttempts.set(balancer, new Map()).get(balancer)!;
  if (!watched.has(node)) watched.set(node, attempt);
  return (hasSucceeded) => {
    if (hasSucceeded || watched.get(node) === attempt) watched.delete(node);
    const other = watched.get(node);
    if (other === undefined) return false;
    const now = clock.now();
    return now - other.startedAt >= Math.max(MIN_HANG_MS, MIN_HANG_FACTOR * (now - attempt.startedAt));
  };
}
