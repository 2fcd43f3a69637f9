import { evictOldest } from '../../base/collections/evict.js';
import type { Outcome, QuorateError } from '../../base/core/errors.js';
import { warnOnce } from '../../base/core/report.js';

/** Codes that a handler may pass on from a nested call which has had an effect. */
const UNCERTAIN = /^(?:timeout|connection-lost|reply-dropped|invalid-output|dependency-failed|internal)$/;

const MAX_ERRORS = 1000;
const MAX_KEY_LENGTH = 300;

/** The latest errors of calls with such a code and an unknown outcome. */
const recent = /* @__PURE__ */ new Map<string, true>();

const keyOf = (code: string, message: string): string => `${code} ${message}`.slice(0, MAX_KEY_LENGTH);

/** Remembers the error of a call, since a handler may copy its code and message without its outcome. */
export function noteOutcome({ code, message, outcome }: QuorateError): void {
  if (outcome === 'unknown' && UNCERTAIN.test(code)) evictOldest(recent.set(keyOf(code, message), true), MAX_ERRORS);
}

/** The outcome of a `RequestError` that names none. */
export function defaultOutcome(code: string, message: string): Outcome {
  if (!UNCERTAIN.test(code)) return 'failed';
  if (recent.has(keyOf(code, message))) return 'unknown';
  const problem = `a RequestError with the code ${code} names no outcome, so callers may repeat the call`;
  warnOnce(problem, 'invalid-option', () => `${problem}; pass outcome: 'unknown', or 'failed' if it had no effect`);
  return 'failed';
}
