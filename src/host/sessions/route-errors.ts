/** Classifies the errors of a client's requests, so that `LeaderRoute` can decide whether to try another member. */
import { meaningOf } from '../../core/error-meaning.ts';
import { QuorateError } from '../../core/errors.ts';
import { afterEffects } from '../../core/outcome.ts';
import { NotLeaderError } from '../log/log-errors.ts';
import { RequestError } from '../requests/request.ts';

/**
 * The abort reason that a caller uses when it cancels a request only to resend it. It does not mean that the member has
 * failed, so it causes no failover.
 */
export class ResendError extends QuorateError {
  static override get name(): string {
    return 'ResendError';
  }

  /** @internal */
  override ofQuorate?(): void {}
}

/**
 * Whether the error shows that the member is not the leader or does not respond, so that another member should be
 * tried.
 */
export function shouldFailOver(error: QuorateError): boolean {
  if (error instanceof ResendError) return false;
  const { kind } = meaningOf(error);
  return kind === 'not-taken' || kind === 'no-answer' || error.code === 'not-leader' || error.code === 'closed';
}

/** The leader that the error names, if any. */
export function leaderIn(error: unknown): unknown {
  if (error instanceof NotLeaderError) return error.leader;
  const { leader } = Object(error instanceof RequestError && error.details) as { readonly leader?: unknown };
  return leader;
}

/** The result of a request that is sent again. If the first one may have taken effect, an error says so. */
export function resultAfter(first: QuorateError, repeat: Promise<unknown>, signal?: AbortSignal): Promise<unknown> {
  if (first.outcome === 'failed') return repeat;
  return repeat.catch((error: unknown) => {
    throw afterEffects(error !== signal?.reason, error);
  });
}
