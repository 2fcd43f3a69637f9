import { expect, it } from 'vitest';
import { isErrorResponse, isFailedResponse } from '../../../src/base/core/response.ts';

const STATUSES = [200, 304, 400, 401, 403, 404, 405, 407, 408, 409, 410, 412, 422, 429, 500, 501, 503, 505];

it.each([
  ['gather', [401, 403, 407, 408, 429, 500, 503, 505]],
  ['repair', [401, 403, 405, 407, 408, 429, 500, 501, 503, 505]],
  ['policy', [408, 429, 500, 503]],
  ['healthCheck', [500, 503, 505]],
  ['transaction', STATUSES.slice(1)],
  ['handler', []],
] as const)('the component %s counts the statuses %j as failures', (component, failures) => {
  expect(STATUSES.filter((status) => isFailedResponse(new Response(null, { status }), component))).toEqual(failures);
});

it('a value is an error response only if `ok` is false and its headers have `get`', () => {
  const response = { ok: false, headers: new Map() };
  const others = [null, undefined, { ok: false }, { ok: false, headers: {} }, { headers: new Map() }];
  expect([...others, response].filter(isErrorResponse)).toEqual([response]);
});
