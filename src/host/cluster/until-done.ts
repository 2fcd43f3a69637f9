import type { Clock } from '../../core/clock.ts';
import type { Report } from '../../core/report.ts';
import { retryForever, Lifetime } from '../../core/waiting/index.ts';

/** A handle to a retry loop in the background. */
export interface RetryHandle {
  /** Resolves when an attempt has succeeded, or after `close`. */
  readonly ended: Promise<void>;
  /** Stops retrying. */
  readonly close: () => Promise<void>;
}

/** Retries `attempt` with backoff until it succeeds, and reports each failure. */
export function retryUntilDone(
  clock: Clock,
  attempt: (signal: AbortSignal) => Promise<void>,
  report: Report,
): RetryHandle {
  const lifetime = new Lifetime('the retry loop');
  const { signal } = lifetime;
  const options = { backoffMs: 500, maxBackoffMs: 10_000, clock, signal };
  const ended = retryForever(options, () => attempt(signal), report).catch(() => {}); // rejects only after `close`
  return { ended, close: () => lifetime.close(() => ended) };
}
