import { expect, it } from 'vitest';
import { isErrorStatus, isUnavailable, responseStatusOf } from '../../src/core/http-status.ts';

it('`responseStatusOf` prefers `status` to `statusCode`', () => {
  expect([{ status: 200, statusCode: 500 }, { statusCode: 500 }, null].map(responseStatusOf)).toEqual([
    200,
    500,
    undefined,
  ]);
});

it('`isErrorStatus` is true only for the numbers from 400 to 599', () => {
  expect([399, 400, '500', 599, 600].filter(isErrorStatus)).toEqual([400, 599]);
});

it('isUnavailable is true for the statuses of a busy or failing server', () => {
  expect([404, 408, 429, 499, 500, 501, 502].filter(isUnavailable)).toEqual([408, 429, 500, 502]);
});
