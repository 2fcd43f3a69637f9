import { expect, it, vi } from 'vitest';
import { warnOfJsonLoss } from '../../../src/base/core/json-loss.js';

it.each([
  [new Set([1]), 1],
  [new Map([[1, 2]]), 1],
  [new Set(), 0],
  [{}, 0],
])('given a value that contains %o, `warnOfJsonLoss` logs %i warning(s)', (part, count) => {
  const log = vi.fn();
  const value = [{ part }, 'more'];
  warnOfJsonLoss('the job', value, JSON.stringify(value), { log });
  expect(log).toHaveBeenCalledTimes(count);
});
