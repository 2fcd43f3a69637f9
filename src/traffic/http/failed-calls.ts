import { meaningOf } from '../../base/core/error-meaning.js';
import { isQuorateError, QuorateError } from '../../base/core/errors.js';

/**
 * The header field in which an RPC server names the error that it answers with, as in `draining; failed`. A status
 * alone does not say whether the server is at fault, nor whether the call may be repeated.
 */
export const ERROR_FIELD = 'quorate-error';

/**
 * The timeouts of RPC calls in milliseconds, which extend the default of `balancedFetch`. The key is the request's signal,
 * because that survives a wrapper around `fetch`.
 */
export const callTimeouts = /* @__PURE__ */ new WeakMap<AbortSignal, number>();

/** The value of {@link ERROR_FIELD}. Handlers can choose any text as a code. */
export function formatErrorField({ code, outcome }: Pick<QuorateError, 'code' | 'outcome'>): string {
  return `${/^[\w.-]{1,64}$/.test(code) ? code : 'other'}; ${outcome}`;
}

/** The error in a value of {@link ERROR_FIELD}; `undefined` when there is none. */
export function parseErrorField(value: string | null | undefined): QuorateError | undefined {
  const [, code, outcome] = /^([\w.-]+); (failed|unknown)$/.exec(value ?? '') ?? [];
  if (code === undefined) return undefined;
  return new QuorateError(code, `answered ${code}`, { outcome: outcome === 'failed' ? 'failed' : 'unknown' });
}

/** Whether an error says something of the call, and nothing of the health of the server. */
export function isAnswer(error: unknown): boolean {
  return !isQuorateError(error) || meaningOf(error).fault !== 'server';
}

/** Whether it is safe to send a call again, and another server may do better. A timeout leaves no time for that. */
export function mayRepeatCall(error: unknown, idempotent: boolean): boolean {
  if (isAnswer(error) || isQuorateError(error, 'timeout')) return false;
  const { duration, outcome } = meaningOf(error);
  return duration === 'temporary' && (idempotent || outcome === 'failed');
}

/** Whether an answer counts against its server. @param errorField - its {@link ERROR_FIELD} */
export function isFailure(status: number, errorField: string | null | undefined): boolean {
  if (status < 500) return false;
  const error = parseErrorField(errorField);
  return error === undefined || !isAnswer(error);
}
