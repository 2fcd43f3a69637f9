/**
 * Lets HTTP balancers and proxies recognise failed RPC calls, so that they can decide whether to retry and whether to
 * blame the server.
 */
import { meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';

/**
 * The response header in which an RPC server reports an error as `code; outcome`, such as `draining; failed`. The HTTP
 * status alone does not say whether the server is at fault, or whether the call is safe to retry.
 */
export const ERROR_FIELD = 'quorate-error';

const CALL_TIMEOUT = /* @__PURE__ */ Symbol.for('quorate.call-timeout');

/**
 * Passes the timeout of an RPC call, in milliseconds, to `balancedFetch`, whose default timeout would otherwise cut a
 * longer call short. It marks the request's signal, because wrappers around `fetch` pass the signal on unchanged.
 */
export function setCallTimeout(signal: AbortSignal, timeoutMs: number): void {
  Object.defineProperty(signal, CALL_TIMEOUT, { value: timeoutMs });
}

/** The timeout of the RPC call that has created the signal, if any. */
export function callTimeoutOf(signal: AbortSignal): number | undefined {
  return (signal as { readonly [CALL_TIMEOUT]?: number })[CALL_TIMEOUT];
}

/** Formats an error for {@link ERROR_FIELD}. A handler may use any string as a code, so unsafe codes become `other`. */
export function formatErrorField({ code, outcome }: Pick<QuorateError, 'code' | 'outcome'>): string {
  return `${/^[\w.-]{1,64}$/.test(code) ? code : 'other'}; ${outcome}`;
}

/** Parses an {@link ERROR_FIELD} value. Returns `undefined` if it is missing or invalid. */
export function parseErrorField(value: string | null | undefined): QuorateError | undefined {
  const [, code, outcome] = /^([\w.-]+); (failed|unknown)$/.exec(value ?? '') ?? [];
  if (code === undefined) return undefined;
  return new QuorateError(code, `answered ${code}`, { outcome: outcome === 'failed' ? 'failed' : 'unknown' });
}

/** Whether an error concerns only this call, and does not indicate an unhealthy server. */
export function isApplicationError(error: unknown): boolean {
  return !isQuorateError(error) || meaningOf(error).fault !== 'server';
}

/** Whether a retry is safe and might succeed on another server. After a timeout, no time is left for a retry. */
export function mayRepeatCall(error: unknown, idempotent: boolean): boolean {
  if (isApplicationError(error) || isQuorateError(error, 'timeout')) return false;
  const { duration, outcome } = meaningOf(error);
  return duration === 'temporary' && (idempotent || outcome === 'failed');
}

/** Whether a response counts as a server failure. @param errorField - the response's {@link ERROR_FIELD} */
export function isFailure(status: number, errorField: string | null | undefined): boolean {
  if (status < 500) return false;
  const error = parseErrorField(errorField);
  return error === undefined || !isApplicationError(error);
}
