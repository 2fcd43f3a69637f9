import { ERRORS } from '../../base/core/error-table.ts';
import { brand, CUSTOM_CODE, QuorateError, type QuorateErrorOptions } from '../../base/core/errors.ts';
import { afterEffects, markCallResult } from '../../base/core/outcome.ts';
import { warnOnce } from '../../base/core/report.ts';
import type { ErrorEnvelope } from './request-envelope.ts';

/**
 * Error codes that usually mean that a call may have taken effect. A `RequestError` with such a code should state its
 * `outcome`, or callers may retry unsafely.
 */
const UNCERTAIN_CODES = /^(?:timeout|connection-lost|reply-dropped|invalid-output|dependency-failed|internal)$/;

function warnMissingOutcome(code: string): void {
  const problem = `a RequestError with the code ${code} names no outcome, so callers may repeat the call`;
  warnOnce(problem, 'invalid-option', () => `${problem}; pass outcome: 'unknown', or 'failed' if it had no effect`);
}

/**
 * A peer's answer that a request failed, with the peer's `code`, message and outcome. Throw it in a handler to answer
 * with your own code. Its default outcome is `failed`, so pass `outcome` if the handler may have had an effect.
 */
export class RequestError extends QuorateError {
  static override get name(): string {
    return 'RequestError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** Plain data that the peer attached, such as a hint where the leader is. It is untrusted: validate it. */
  readonly details: unknown;
  /**
   * How long to wait before a retry may succeed, in milliseconds, if the peer knows.
   *
   * Limits and breakers set it. An RPC handler that fails because of a nested call passes it on.
   */
  readonly retryAfterMs?: number | undefined;

  constructor(
    code: string,
    message: string,
    options: QuorateErrorOptions & { readonly details?: unknown; readonly retryAfterMs?: number | undefined } = {},
  ) {
    super(code, message, options);
    const isCustom = !Object.hasOwn(ERRORS, code);
    if (isCustom) Object.defineProperty(this, CUSTOM_CODE, { value: true });
    // Compatibility: a subclass that uses a built-in code but states no `outcome` is not branded as a `RequestError`.
    // Otherwise callers would assume that the call had no effect, and retry it.
    if (new.target === RequestError || options.outcome !== undefined || isCustom) brand(this, 'RequestError');
    if (new.target !== RequestError && options.outcome === undefined)
      Object.defineProperty(this, UNSTATED_OUTCOME, { value: true });
    if (options.outcome === undefined && UNCERTAIN_CODES.test(code)) warnMissingOutcome(code);
    this.details = options.details;
    this.retryAfterMs = options.retryAfterMs;
  }
}

/** The error with which a peer has answered a request. */
export function errorOfEnvelope(envelope: ErrorEnvelope): RequestError {
  const error = new RequestError(envelope.code, envelope.message, envelope);
  return afterEffects(envelope.afterEffects === true, markCallResult(error));
}

/** Marks an instance of a subclass of `RequestError` that was given no `outcome`. */
export const UNSTATED_OUTCOME = /* @__PURE__ */ Symbol.for('quorate.unstated-outcome');
