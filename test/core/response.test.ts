import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { failedStatusOf, retryAfterHeaderOf, throwIfFailure } from '../../src/core/response.ts';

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

it.each([
  ['`fetch`', { ok: false, status: 503, headers: new Map() }, 503],
  ['`node:http`', Object.assign(Readable.from([]), { statusCode: 503 }), 503],
  ['undici', { statusCode: 302, body: Readable.from([]) }, 302],
  ['undici that is ok', { statusCode: 299, body: Readable.from([]) }, undefined],
  ['plain data', { ok: false, status: 404, statusCode: 404, headers: {}, body: 'not found' }, undefined],
])('`failedStatusOf` recognizes only failed responses, given %s', (_, response, status) => {
  expect(failedStatusOf(response)).toBe(status);
});

it.each([new Headers({ 'retry-after': '5' }), { 'retry-after': '5' }])('`Retry-After` is read from %o', (headers) => {
  expect(retryAfterHeaderOf({ headers })).toBe('5');
});
