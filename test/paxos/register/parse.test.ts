import { expect, it } from 'vitest';
import { parseRecord, parseRegisterMessage } from '../../../src/paxos/register/parse.ts';
import { ballot } from './script.ts';

const appliedBy = (length: number) => Object.fromEntries(Array.from({ length }, (_, at) => [`m${at}`, at]));
const page = (fields: object) => ({
  type: 'registers',
  ballot: ballot(2, 'a'),
  after: 'j',
  refusedBy: null,
  admitted: true,
  next: 'k',
  registers: [{ key: 'k', accepted: ballot(1, 'b'), value: 1, applied: {}, ...fields }],
});

it('`parseRegisterMessage` accepts a page with the maximum key length and `applied` count', () => {
  const message = page({ key: 'k'.repeat(256), applied: appliedBy(2048) });
  expect(parseRegisterMessage(message)).toEqual(message);
});

it.each<[string, object]>([
  ['a number as key', { key: 1 }],
  ['the key __proto__', { key: '__proto__' }],
  ['a value that is not plain', { value: NaN }],
  ['null for the applied changes', { applied: null }],
  ['a number for the applied changes', { applied: 1 }],
  ['an invalid proposer', { applied: { a: 1, '': 1 } }],
  ['a fractional round', { applied: { a: 1, b: 1.5 } }],
  ['too many proposers', { applied: appliedBy(2049) }],
])('`parseRegisterMessage` rejects a register with %s', (_, fields) => {
  expect(parseRegisterMessage(page(fields))).toBeUndefined();
});

it('`parseRecord` preserves the cached client replies in an `accepted` record', () => {
  const replies = [{ client: 'x', value: 1 }, { client: 'y' }];
  const content = { value: 2, applied: { 'client x': 1, 'client y': 1 }, replies };
  const record = { type: 'accepted', key: 'k', accepted: ballot(1, 'a'), next: ballot(2, 'a'), ...content };
  expect(parseRecord(record)).toEqual(record);
});

it('`parseRegisterMessage` accepts 2048 cached replies, and no more', () => {
  const withReplies = (length: number) => page({ replies: Array.from({ length }, (_, n) => ({ client: `c${n}` })) });
  expect([2048, 2049].map((count) => parseRegisterMessage(withReplies(count)))).toEqual([withReplies(2048), undefined]);
});

it('`parseRegisterMessage` preserves cached replies with falsy values', () => {
  const message = page({ replies: [null, 0, '', false].map((value, n) => ({ client: `c${n}`, value })) });
  expect(parseRegisterMessage(message)).toEqual(message);
});
