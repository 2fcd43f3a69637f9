/** Sends an administrative request to the leader, through elections and lost messages. */
import type { Cancel, Clock } from '../../core/clock.ts';
import { isQuorateError, QuorateError, TimeoutError } from '../../core/errors.ts';
import { notRunError, withUnknownOutcome } from '../../core/outcome.ts';
import { checkSignal, retryTemporary } from '../../core/waiting/index.ts';
import { every } from '../requests/every.ts';
import { withAttempts, type Attempts } from '../sessions/attempts.ts';
import type { LeaderRoute } from '../sessions/leader-route.ts';
import { isWorthRepeating } from '../sessions/retrying-call.ts';

/** A request for the leader. `$cluster` is its type. */
export interface OperatorRequest {
  readonly $cluster: string;
  readonly [field: string]: unknown;
}

/** The route and retry settings for administrative calls. */
export interface OperatorRoute {
  readonly route: Pick<LeaderRoute, 'ask' | 'problems'>;
  readonly clock: Clock;
  readonly random: () => number;
  readonly callTimeoutMs: number;
}

/** How long the leader may work on one request, in milliseconds: a new member may have gigabytes to fetch. */
const REQUEST_TIMEOUT_MS = 3_600_000;

/** How often a pending change is sent again, in case the request or its answer was lost. In milliseconds. */
const RESEND_MS = 3000;

const BACKOFF = { backoffMs: 20, maxBackoffMs: 500 };

/** Retries an idempotent request until a leader completes or refuses it. */
export async function askLeader(
  { route, clock, random, callTimeoutMs }: OperatorRoute,
  request: OperatorRequest,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  checkSignal(signal)?.throwIfAborted();
  const isChange = request.$cluster === 'change' || request.$cluster === 'transfer';
  const timeoutMs = request.$cluster === 'status' ? undefined : REQUEST_TIMEOUT_MS;
  let wasResent = false;
  const ask = (attempts: Attempts): Promise<unknown> => {
    let stopResending: Cancel | undefined;
    // A change may run for an hour, so its timeout is too long to detect a lost request. Resend it periodically
    // instead.
    if (isChange)
      attempts.onSent = (resend) => {
        stopResending?.();
        stopResending = every(clock, RESEND_MS, async () => {
          wasResent = true;
          resend();
        });
      };
    return route.ask(request, signal, timeoutMs, true, attempts).finally(() => stopResending?.());
  };
  const deadline = clock.now() + callTimeoutMs;
  let mayBeDone = false;
  const mayRetry = (error: unknown): boolean => {
    mayBeDone ||= isChange && isQuorateError(error) && error.outcome === 'unknown';
    // After a resend, the error may be the reply to the duplicate, while the original request still takes effect.
    mayBeDone ||= wasResent && isTransient(error);
    return isTransient(error) && clock.now() < deadline;
  };
  const retry = (attempts: Attempts): Promise<unknown> =>
    retryTemporary({ ...BACKOFF, clock, random, signal }, () => ask(attempts), mayRetry);
  return withAttempts(retry).catch((cause: unknown) => {
    if (!isQuorateError(cause) || cause === signal?.reason) throw cause;
    const outcome = mayBeDone ? 'unknown' : 'failed';
    if (!isTransient(cause) || cause.code === 'change-in-progress') {
      throw mayBeDone ? withUnknownOutcome(cause) : notRunError(cause);
    }
    const reason = [...route.problems, `The last attempt failed: ${cause.message}`].join('. ');
    throw new QuorateError('timeout', `no leader answered within ${callTimeoutMs} ms. ${reason}`, { cause, outcome });
  });
}

/** Whether to retry. A timeout reported by the leader is final: it means that a new member did not answer. */
function isTransient(error: unknown): boolean {
  return isQuorateError(error, 'timeout') ? error instanceof TimeoutError : isWorthRepeating(error);
}
