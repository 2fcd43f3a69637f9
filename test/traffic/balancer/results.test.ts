import { expect, it } from 'vitest';
import { readResult } from '../../../src/traffic/balancer/balancer.ts';

it.each([
  [{}, undefined],
  [{ failed: 1 }, { failed: true, aborted: false }],
  [
    { failed: 0, aborted: 1 },
    { failed: false, aborted: true },
  ],
  [
    { failed: false, aborted: 1 },
    { failed: false, aborted: true },
  ],
  [{ stack: '', message: '' }, { failed: true }],
  [{ stack: '', message: '', name: 'AbortError' }, { aborted: true }],
  [{ message: 'stored' }, undefined],
  [{ failed: [] }, undefined],
  [{ failed: 2, sent: 7 }, undefined],
  [new Map(), undefined],
])('`readResult` normalizes the `done` argument %o to %o', (given, result) => {
  expect(readResult(given)).toEqual(result);
});
