import { ERRORS } from '../../core/error-table.ts';
import { CUSTOM_CODE, QuorateError, type QuorateErrorOptions } from '../../core/errors.ts';
import { afterEffects, markCallResult } from '../../core/outcome.ts';
import type { ErrorEnvelope } from './request-envelope.ts';

/** The error codes that mean that a call may have taken effect. */
const UNCERTAIN_CODES = /^(?:timeout|connection-lost|reply-dropped|invalid-output|dependency-failed|internal)$/;

/**
 * A peer's answer that a request failed, with the peer's `code`, message and outcome. Throw it in a handler to answer
 * with your own code. Its default outcome is `failed`, so pass `outcome` if the handler may have had an effect.
 *
 * The default is `unknown` for the codes `timeout`, `connection-lost`, `reply-dropped`, `invalid-output`,
 * `dependency-failed` and `internal`.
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
    const isUncertain = options.outcome === undefined && UNCERTAIN_CODES.test(code);
    super(code, message, isUncertain ? { ...options, outcome: 'unknown' } : options);
    if (!Object.hasOwn(ERRORS, code)) Object.defineProperty(this, CUSTOM_CODE, { value: true });
    this.details = options.details;
    this.retryAfterMs = options.retryAfterMs;
  }
}

/** The error with which a peer has answered a request. */
export function errorOfEnvelope(envelope: ErrorEnvelope): RequestError {
  const error = new RequestError(envelope.code, envelope.message, envelope);
  return afterEffects(envelope.afterEffects === true, markCallResult(error));
}
