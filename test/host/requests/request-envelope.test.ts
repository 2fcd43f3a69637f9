import { expect, it } from 'vitest';
import { parseEnvelope } from '../../../src/host/requests/request-envelope.ts';

it('`parseEnvelope` drops a `traceparent` longer than 128 characters, but keeps the request', () => {
  const request = { type: 'request', run: 1, id: 2, body: 3 };
  const longest = { ...request, traceparent: 'a'.repeat(128) };
  expect(parseEnvelope(longest)).toEqual(longest);
  expect(parseEnvelope({ ...request, traceparent: 'a'.repeat(129) })).toEqual(request);
});

it.each(['run', 'id', 'code', 'message', 'outcome'])(
  '`parseEnvelope` returns null for an error envelope with an invalid %s',
  (field) => {
    const error = { type: 'error', run: 1, id: 2, code: 'overloaded', message: '', outcome: 'failed', retryAfterMs: 7 };
    expect(parseEnvelope(error)).toEqual(error);
    expect(parseEnvelope({ ...error, [field]: -1 })).toBeNull();
  },
);
