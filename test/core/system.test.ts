import { expect, it } from 'vitest';
import { parseRetryAfter } from '../../src/core/system.ts';
import { VirtualClock } from '../../src/entries/testing.ts';

it.each([
  ['7', 7000],
  ['Thu, 01 Jan 1970 00:00:13 GMT', 3000],
  ['Thu, 01 Jan 1970 00:00:09 GMT', 0],
  ['-1', undefined],
])('Retry-After: %s means a wait of %s ms', (text, ms) => {
  expect(parseRetryAfter(text, new VirtualClock(0, 10_000))).toBe(ms);
});
