import { expect, it, vi } from 'vitest';
import {
  checkSync,
  ignoreRejection,
  isPromise,
  numberSource,
  readFlag,
} from '../../../src/base/core/callback-results.ts';
import { catchWarnings } from '../../support/warnings.ts';

it('isPromise accepts only objects with a `then` method', () => {
  expect([{ then() {} }, { then: 'later' }, null].map(isPromise)).toEqual([true, false, false]);
});

it('checkSync and ignoreRejection attach a handler to prevent unhandled rejections', () => {
  const then = vi.fn();
  expect(() => checkSync('key', { then })).toThrow('must not be async');
  ignoreRejection({ then });
  expect(then.mock.calls).toEqual([
    [null, expect.any(Function)],
    [null, expect.any(Function)],
  ]);
});

it.each([
  [true, true],
  ['no', true],
  ['false', false],
  ['0', false],
  [null, false],
])('readFlag interprets %j as %s', (given, flag) => {
  expect(readFlag(given)).toBe(flag);
});

it.each([
  [null, 1],
  [() => '5', 5],
  [() => new Date(7), 7],
])('numberSource with the callback %s returns %i without a warning', (given, number) => {
  const warnings = catchWarnings();
  expect(numberSource('now', given as never, () => 1)()).toBe(number);
  expect(warnings).toEqual([]);
});
