import { expect, it } from 'vitest';
import { isErrorResponse, throwIfFailure } from '../../../src/base/core/response.ts';

it.each([
  [302, 'unknown'],
  [400, 'failed'],
  [404, 'failed'],
  [499, 'failed'],
  [500, 'unknown'],
])('a returned response with status %i is a failure with the outcome `%s`', (status, outcome) => {
  const cause = new Response(null, { status });
  expect(() => throwIfFailure('write', cause)).toThrow(
    expect.objectContaining({
      code: 'not-received',
      message: `write was answered with HTTP status ${status}`,
      outcome,
      cause,
    }),
  );
});

it('a returned error is thrown as it is', () => {
  const error = new RangeError('full');
  expect(() => throwIfFailure('write', error)).toThrow(error);
});

it.each([new Response(), { ok: false, status: 500 }, null, false])('the result %o is not a failure', (result) => {
  expect(() => throwIfFailure('write', result)).not.toThrow();
});

it('a value is an error response only if `ok` is false and its headers have `get`', () => {
  const response = { ok: false, headers: new Map() };
  const others = [null, undefined, { ok: false }, { ok: false, headers: {} }, { headers: new Map() }];
  expect([...others, response].filter(isErrorResponse)).toEqual([response]);
});
