import { beforeEach, expect, it } from 'vitest';
import { ChenNfdE, FixedTimeout } from 'quorate/detector';
import { resetWarnings } from '../../src/core/report.ts';
import { catchWarnings } from '../support/warnings.ts';

beforeEach(resetWarnings);

it.each([
  [0, 1e12],
  [0, 1e12 + 1],
  [0, Number.MAX_SAFE_INTEGER],
  [9, 5],
  [2e12, 0],
])('after a heartbeat at %d, `isSuspect` accepts the time %d', (at, now) => {
  const detector = new FixedTimeout();
  detector.heartbeat(at);
  expect(detector.isSuspect(now)).toBe(now > at);
});

it.each([
  { intervalMs: 100, lateMs: 1001, inARow: 20, count: 1 },
  { intervalMs: 100, lateMs: 1001, inARow: 19, count: 0 },
  { intervalMs: 100, lateMs: 1000, inARow: 20, count: 0 },
  { intervalMs: 5000, lateMs: 5000, inARow: 20, count: 0 },
])(
  'ChenNfdE warns only after 20 consecutive heartbeats that are far off schedule: %j',
  ({ intervalMs, lateMs, inARow, count }) => {
    const warnings = catchWarnings();
    const detector = new ChenNfdE({ intervalMs, windowSize: 1 });
    let at = 0;
    for (let round = 0; round < 3; round++) {
      detector.heartbeat((at += intervalMs));
      for (let i = 0; i < inARow; i++) detector.heartbeat((at += intervalMs + lateMs));
    }
    expect(warnings).toHaveLength(count);
  },
);
