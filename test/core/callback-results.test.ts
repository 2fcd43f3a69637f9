import { expect, it, vi } from 'vitest';
import { checkSync, ignoreRejection, isPromise } from '../../src/core/callback-results.ts';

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
