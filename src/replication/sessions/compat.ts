/** Deprecated exports of `quorate/host/sessions`. */
import type { Clock } from '../../base/core/clock.ts';
import type { LeaderRoute } from './leader-route.ts';
import type { Proposer } from './retrying-call.ts';

/** Options of {@link inBatches}. @deprecated these options have no effect */
export interface InBatchesOptions {
  /** Has no effect. */
  readonly clock?: Clock;
}

/** Returns the given route unchanged. @deprecated open the session on the route itself */
export function inBatches<Result>(route: LeaderRoute<Result>, _options: InBatchesOptions = {}): Proposer<Result> {
  return route;
}
