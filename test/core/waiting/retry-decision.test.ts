import { expect, it } from 'vitest';
import { LIKELY_TIMESTAMP_MS, decideRetry } from '../../../src/core/waiting/retry-decision.ts';

it.each([
  [LIKELY_TIMESTAMP_MS - 1, LIKELY_TIMESTAMP_MS - 1],
  [LIKELY_TIMESTAMP_MS, 70],
  [1000 * LIKELY_TIMESTAMP_MS, 70],
])('decideRetry honours `retryAfterMs` unless it looks like a Unix timestamp: %i', (retryAfterMs, backoffMs) => {
  const error = Object.assign(new Error('busy'), { retryAfterMs });
  expect(decideRetry(error, 1, { backoffMs: 0, maxBackoffMs: 0, pausesMs: [70] })).toMatchObject({ backoffMs });
});
