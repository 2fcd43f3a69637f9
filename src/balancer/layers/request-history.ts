/** The state that retries and hedges keep between the requests that go through one balancer. */
import type { RetryBudget } from '../../core/calls/retry-budget.ts';
import { sharedWeakMap } from '../../core/copies.ts';

interface RequestHistory {
  /** The default retry budget. */
  budget?: RetryBudget;
  /** The servers that requests could not connect to in the current window; see `outage.ts`. */
  outage?: { readonly since: number; readonly nodes: Set<string> };
  /** For each server, the open hedged attempts that began after its last success, oldest first; see `hang-watch.ts`. */
  openAttempts?: Map<string, Set<{ readonly startedAt: number }>>;
}

/** A table instead of a field, because the balancer may be a custom one. */
// eslint-disable-next-line no-restricted-syntax -- users implement balancers
const histories = /* @__PURE__ */ sharedWeakMap<object, RequestHistory>('balancer.histories');

export function historyOf(balancer: object): RequestHistory {
  return histories.getOrInsertComputed(balancer, () => ({}));
}
