import { expect, it } from 'vitest';
import { UNIX_TIME_MS, decideRetry } from '../../../src/base/waiting/retry-decision.js';

it.each([
  [UNIX_TIME_MS - 1, UNIX_TIME_MS - 1],
  [UNIX_TIME_MS, 70],
  [1000 * UNIX_TIME_MS, 70],
])('decideRetry honours `retryAfterMs` unless it looks like a Unix timestamp: %i', (retryAfterMs, backoffMs) => {
  const error = Object.assign(new Error('busy'), { retryAfterMs });
  expect(decideRetry(error, 1, { backoffMs: 0, maxBackoffMs: 0, pausesMs: [70] })).toMatchObject({ backoffMs });
});
