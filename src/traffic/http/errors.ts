import { QuorateError, type Outcome } from '../../core/errors.ts';
import { isErrorOf } from '../../core/realms.ts';
import { causesOf, reasonOf } from '../../core/reason.ts';

/** An attempt that failed. */
export interface FailedAttempt {
  /** The URL of the server. */
  readonly server: string;
  /** Why the attempt failed. */
  readonly error: unknown;
}

/**
 * No server has answered a request. Code `no-answer`. The message says which servers were tried, and why each failed;
 * `cause` is the last error. The outcome is `failed` when the request never reached any of them, so that it can be sent
 * again, and `unknown` otherwise.
 */
export class NoAnswerError extends QuorateError {
  static override get name(): string {
    return 'NoAnswerError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** All attempts, in order. */
  readonly attempts: readonly FailedAttempt[];

  constructor(request: string, attempts: readonly FailedAttempt[], outcome: Outcome) {
    const reasons = attempts.map(({ server, error }) => `${server}: ${reasonOf(underlyingCause(error))}`);
    super('no-answer', `no answer to ${request} from ${reasons.join('; ')}`, {
      outcome,
      cause: attempts.at(-1)?.error,
    });
    this.attempts = attempts;
  }
}

/**
 * No server is available for a request. Code `no-server`, outcome `failed`: nothing was sent. The message gives the
 * reason for each server.
 */
export class NoServerError extends QuorateError {
  static override get name(): string {
    return 'NoServerError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(message: string, options: { readonly cause?: unknown } = {}) {
    super('no-server', message, options);
  }
}

/** Unwraps the generic `TypeError` of `fetch` to the cause that explains the failure. */
export function underlyingCause(error: unknown): unknown {
  const causes = causesOf(error);
  return causes.find((cause) => !isErrorOf(cause, TypeError)) ?? causes.at(-1) ?? error;
}
