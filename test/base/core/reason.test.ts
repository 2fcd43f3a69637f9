import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { isShortage, reasonOf } from '../../../src/entries/core.js';

const refused = (address: string): Error => new Error(`connect ECONNREFUSED ${address}`);

test.each([
  ['the message of an error', new Error('no route'), 'no route'],
  ['what was thrown and is no error', 'stop', 'stop'],
  [
    'all errors of one that stands for several',
    new AggregateError([refused('::1:80'), refused('127.0.0.1:80')]),
    'connect ECONNREFUSED ::1:80; connect ECONNREFUSED 127.0.0.1:80',
  ],
  ['the same reason once', new AggregateError([new Error('late'), new Error('late')]), 'late'],
  ['its own message before them', new AggregateError([new Error('late')], 'all have failed'), 'all have failed: late'],
  [
    'the code when nothing else is said',
    Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' }),
    'ECONNREFUSED',
  ],
  ['the name when there is not even a code', new TypeError(), 'TypeError'],
  ['a few words for an object without a prototype', Object.create(null), 'an object'],
])('a reason is %s', (_, error, reason) => {
  expect(reasonOf(error)).toBe(reason);
});

const full = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
const endless = new Error('fetch failed');
endless.cause = endless;

test.each([
  ['an error of the system', full, true],
  ['what it led to', new TypeError('fetch failed', { cause: new Error('connect', { cause: full }) }), true],
  ['an error of the other side', Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }), false],
  ['an error that is its own cause', endless, false],
  ['what is no error', 'EMFILE', false],
  ['nothing', null, false],
])('whether this machine was short of something is told of %s', (_, error, expected) => {
  expect(isShortage(error)).toBe(expected);
});

test('an error of another realm is read as an error', () => {
  expect(reasonOf(runInNewContext('new Error("no route")'))).toBe('no route');
});
