import { expect, it } from 'vitest';
import { MalformedError, meaningOf, OverloadedError } from 'quorate/core';
import { RefusedError } from 'quorate/resilience';

it.each([
  [new MalformedError('bad'), new (class Garbled extends MalformedError {})('bad')],
  [new OverloadedError('it', 1), new (class Full extends OverloadedError {})('it', 1)],
  [new RefusedError('rate-limited', 'no'), new (class Quota extends RefusedError {})('rate-limited', 'no')],
])('meaningOf classifies a subclass like its base error %s', (error, ofSubclass) => {
  expect(meaningOf(ofSubclass)).toEqual(meaningOf(error));
});
