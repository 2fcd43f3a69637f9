import type { Clock } from '../../../base/core/clock.js';
import type { Report } from '../../../base/core/report.js';
import { retryForever } from '../../../base/waiting/index.js';

/** Work that goes on in the background. */
export interface Attempts {
  /** Resolves when an attempt has worked, or after `close`. */
  readonly ended: Promise<void>;
  /** Gives up. */
  readonly close: () => Promise<void>;
}

/** Repeats what a member asks of its cluster until it works, and reports each failure. */
export function untilDone(clock: Clock, attempt: (signal: AbortSignal) => Promise<void>, report: Report): Attempts {
  const end = new AbortController();
  const { signal } = end;
  const options = { backoffMs: 500, maxBackoffMs: 10_000, clock, signal };
  const ended = retryForever(options, () => attempt(signal), report).catch(() => {}); // rejects only after `close`
  return { ended, close: () => (end.abort(), ended) };
}
