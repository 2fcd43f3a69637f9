import { expect, it } from 'vitest';
import { parseRecord, parseRegisterMessage } from '../../../../src/replication/paxos/register/parse.js';
import { ballot } from './script.js';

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
