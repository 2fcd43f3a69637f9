import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { isResourceExhausted } from '../../src/core/reason.ts';
import { reasonOf } from '../../src/entries/core.ts';

const refused = (address: string): Error => new Error(`connect ECONNREFUSED ${address}`);

test.each([
  ['the message of an error', new Error('no route'), 'no route'],
  ['a thrown string unchanged', 'stop', 'stop'],
  [
    'all inner messages of an AggregateError',
    new AggregateError([refused('::1:80'), refused('127.0.0.1:80')]),
    'connect ECONNREFUSED ::1:80; connect ECONNREFUSED 127.0.0.1:80',
  ],
  ['a repeated inner message only once', new AggregateError([new Error('late'), new Error('late')]), 'late'],
  [
    'the message of an AggregateError before its inner messages',
    new AggregateError([new Error('late')], 'all have failed'),
    'all have failed: late',
  ],
  [
    'the code when there is no message',
    Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' }),
    'ECONNREFUSED',
  ],
  ['the name when there is no message or code', new TypeError(), 'TypeError'],
  ['a placeholder for an object without a prototype', Object.create(null), 'an object'],
])('reasonOf returns %s', (_, error, reason) => {
  expect(reasonOf(error)).toBe(reason);
});

const emfileError = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
const cyclicError = new Error('fetch failed');
cyclicError.cause = cyclicError;

test.each([
  ['an EMFILE error', emfileError, true],
  [
    'an error caused by EMFILE',
    new TypeError('fetch failed', { cause: new Error('connect', { cause: emfileError }) }),
    true,
  ],
  ['a refused connection', Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }), false],
  ['an error that is its own cause', cyclicError, false],
  ['a plain string', 'EMFILE', false],
  ['nothing', null, false],
])('isResourceExhausted determines whether %s indicates local resource exhaustion', (_, error, expected) => {
  expect(isResourceExhausted(error)).toBe(expected);
});

test('reasonOf recognizes an error from another realm', () => {
  expect(reasonOf(runInNewContext('new Error("no route")'))).toBe('no route');
});
