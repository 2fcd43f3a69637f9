import { describe, expect, it } from 'vitest';
import { contentsOfBooks } from './books.ts';
import { anomaliesOf } from './check.ts';
import type { Contents, Input, Operation, SoakHistory } from './history.ts';

/** An operation that starts at time `at` and returns before `at + 1`. */
function call(at: number, input: Input, outcome: Operation['outcome'] = 'ok', value?: string): Operation {
  const output = input.op === 'get' ? { found: value !== undefined, value } : undefined;
  return { process: 'm1', input, calledAt: at, returnedAt: at + 0.5, outcome, output };
}

const end: Contents = { text: 'a;b;', kept: 'added', visits: '1' };
const validHistory: SoakHistory = {
  operations: [
    call(1, { op: 'append', key: 'text', value: 'a;' }),
    call(2, { op: 'append', key: 'text', value: 'b;' }, 'unknown'),
    call(3, { op: 'append', key: 'text', value: 'c;' }, 'failed'),
    call(4, { op: 'get', key: 'text' }, 'ok', 'a;'),
    call(5, { op: 'add', key: 'kept' }),
    call(6, { op: 'add', key: 'gone' }),
    call(7, { op: 'remove', key: 'gone' }),
    call(8, { op: 'count', key: 'visits' }),
    call(9, { op: 'count', key: 'visits' }, 'unknown'),
  ],
  holds: [{ process: 'm1', token: 5, from: 10, until: 20 }],
  ends: { m1: end, m2: end },
};

const endingWith = (changes: Contents): Partial<SoakHistory> => ({ ends: { m1: { ...end, ...changes } } });
const withOperation = (more: Operation): Partial<SoakHistory> => ({ operations: [...validHistory.operations, more] });
const withHold = (token: number, from: number): Partial<SoakHistory> => ({
  holds: [...validHistory.holds, { process: 'm2', token, from, until: 30 }],
});

describe("the soak test's history checker", () => {
  it('accepts a correct history', () => {
    expect(anomaliesOf({ ...validHistory, ...withHold(6, 20) })).toEqual([]);
  });

  it.each<[string, Partial<SoakHistory>, string]>([
    ['a lost command', endingWith({ text: 'b;' }), 'not linearizable'],
    ['a command that was applied twice', endingWith({ text: 'a;b;b;' }), 'not linearizable'],
    ['a failed command that was applied', endingWith({ text: 'a;c;' }), 'not linearizable'],
    ['a stale read', withOperation(call(10, { op: 'get', key: 'text' })), 'not linearizable'],
    ['a lost key', withOperation(call(10, { op: 'add', key: 'other' })), 'lost'],
    ['a removed key that reappeared', endingWith({ gone: 'added' }), 'back'],
    ['a key that no process added', endingWith({ other: 'added' }), 'made up'],
    ['a count that is too low', endingWith({ visits: '0' }), 'miscounted'],
    ['a count that is too high', endingWith({ visits: '3' }), 'miscounted'],
    ['members whose final data differs', { ends: { m1: end, m2: { ...end, visits: '2' } } }, 'differ'],
    ['overlapping lock holders', withHold(6, 19), 'two holders'],
    ['a fencing token that decreases', withHold(4, 20), 'two holders'],
  ])('detects %s', (_, falsified, kind) => {
    expect(anomaliesOf({ ...validHistory, ...falsified }).map((text) => text.split(':')[0])).toEqual([kind]);
  });
});

const SALE = { order: 'o1', user: 'ann' };
const CHARGE = { order: 'o1', key: 'k1' };

it.each([
  [[], {}],
  [['o1 with 1, 2, 1 records, charges and mails'], { charges: [CHARGE, { ...CHARGE, key: 'k2' }] }],
  [['o1 with 1, 1, 0 records, charges and mails'], { mails: [] }],
  [['o1 with 2, 1, 1 records, charges and mails', '1 reservations for 2 records'], { sales: [SALE, SALE] }],
])('`contentsOfBooks` reports the inconsistencies %j', (keys, change) => {
  const books = { stock: 4, sold: 1, sales: [SALE], charges: [CHARGE, CHARGE], mails: ['o1', 'o1'], ...change };
  expect(Object.keys(contentsOfBooks(books))).toEqual(['ann', ...keys, 'deliveries']);
});

it('a run that ended early is reported as unchecked', () => {
  expect(anomaliesOf({ operations: [], holds: [], ends: {} })).toEqual([expect.stringMatching(/^unchecked/)]);
});
