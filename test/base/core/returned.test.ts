import { beforeEach, expect, it, vi } from 'vitest';
import { forgetWarnings } from '../../../src/base/core/report.js';
import { checkSync, isPromise, numberSource, readFlag, warnIfAsync } from '../../../src/base/core/returned.js';
import { catchWarnings } from '../../warnings.js';

beforeEach(forgetWarnings);

it('a promise is an object with a method then', () => {
  expect([{ then() {} }, { then: 'later' }, null].map(isPromise)).toEqual([true, false, false]);
});

it('a promise that is refused or warned of cannot become an unhandled rejection', () => {
  catchWarnings();
  const then = vi.fn();
  expect(() => checkSync('key', { then })).toThrow('must not be async');
  warnIfAsync('applies', { then });
  expect(then.mock.calls).toEqual([
    [null, expect.any(Function)],
    [null, expect.any(Function)],
  ]);
});

it.each([
  [true, true, 0],
  ['no', true, 1],
  ['false', false, 0],
  ['0', false, 0],
  [null, false, 0],
])('the flag %j is %s, with %i warnings', (given, flag, count) => {
  const warnings = catchWarnings();
  expect(readFlag('all', given)).toBe(flag);
  expect(warnings).toHaveLength(count);
});

it.each([
  [null, 1],
  [() => '5', 5],
  [() => new Date(7), 7],
])('the source of numbers %s gives %i without a warning', (given, number) => {
  const warnings = catchWarnings();
  expect(numberSource('now', given as never, () => 1)()).toBe(number);
  expect(warnings).toEqual([]);
});
