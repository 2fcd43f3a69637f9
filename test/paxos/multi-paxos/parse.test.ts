import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { LogEntry } from '../../../src/paxos/multi-paxos/entry.ts';
import type { Accept, MultiPaxosMessage, Promised } from '../../../src/paxos/multi-paxos/messages.ts';
import { parseMultiPaxosMessage } from '../../../src/paxos/multi-paxos/parse.ts';
import { budget } from '../../support/budget.ts';
import { message } from './any-message.ts';

const ballot = { round: 4, proposer: 'b' };
const older = { round: 2, proposer: 'c' };
const above = { round: 4, proposer: 'c' };
const voters = [
  { id: 'a', address: null },
  { id: 'b', address: 'host:1' },
];
const entries: readonly LogEntry[] = [
  { type: 'command', index: 6, ballot: older, data: Uint8Array.of(1, 2) },
  { type: 'noop', index: 7, ballot, data: null },
  { type: 'membership', index: 8, ballot, data: { voters, learners: [{ id: 'c', address: null }] } },
];
const [command, noop, members] = entries as [LogEntry, LogEntry, LogEntry];
const accept: Accept = { type: 'accept', ballot, entries, chosenIndex: 5, round: 0 };
const promised: Promised = {
  type: 'promised',
  ballot,
  from: 5,
  votes: [
    { ballot: older, entry: command },
    { ballot, entry: members },
  ],
  next: 9,
};

/** One valid message of each type, for the tests to corrupt. */
const examples: readonly MultiPaxosMessage[] = [
  { type: 'prepare', ballot, from: 5 },
  promised,
  accept,
  { type: 'accepted', ballot, acceptedIndex: 8, round: 2 },
  { type: 'refused', ballot: older, promised: ballot },
  { type: 'truncated', ballot, snapshotIndex: 9 },
  { type: 'readIndex', ask: 2, incarnation: 7 },
  { type: 'readIndexReply', ask: 2, incarnation: 7, index: 5 },
  { type: 'introduction', identity: 'journal' },
  { type: 'introductionReply', identity: 'journal', known: 'other' },
];

const stringFields = ['identity', 'known'];
const indexFields = ['from', 'ask', 'snapshotIndex', 'next'];
const fields = examples.flatMap((example) => Object.keys(example).map((field) => ({ example, field })));

/** Values that are invalid for `field`, regardless of the other fields. */
function invalidValuesFor(field: string): readonly unknown[] {
  const never = [undefined, -1, 1.5, NaN, Infinity, Number.MAX_SAFE_INTEGER + 1, 'x'.repeat(65), '', 1n, {}, [1], true];
  if (stringFields.includes(field)) return [...never, null, 0, 5];
  if (indexFields.includes(field)) return [...never, 0, Number.MAX_SAFE_INTEGER, '1', []];
  return [...never, null, '1', new Uint8Array(1)];
}

describe('parseMultiPaxosMessage', () => {
  it('parses every valid message unchanged', async () => {
    await fc.assert(
      fc.property(message, (sent) => {
        expect(parseMultiPaxosMessage(structuredClone(sent))).toEqual(sent);
      }),
      { numRuns: budget(60, 1000) },
    );
  });

  it.each(examples)('returns a copy of $type without unknown fields', (example) => {
    const parsed = parseMultiPaxosMessage({ ...example, extra: 'x', __proto__: { more: 1 } });
    expect(parsed).toStrictEqual(example);
    expect(parsed).not.toBe(example);
  });

  it('strips unknown fields of ballots, entries, votes and members too', () => {
    const withExtraFields = (value: unknown): unknown => {
      if (Array.isArray(value)) return value.map(withExtraFields);
      if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
      return {
        ...Object.fromEntries(Object.entries(value).map(([key, part]) => [key, withExtraFields(part)])),
        extra: 1,
      };
    };
    expect(parseMultiPaxosMessage(withExtraFields(accept))).toStrictEqual(accept);
    expect(parseMultiPaxosMessage(withExtraFields(promised))).toStrictEqual(promised);
  });

  it.each(fields)('drops $example.type whose $field has the wrong type or is out of range', ({ example, field }) => {
    for (const value of invalidValuesFor(field)) {
      const parsed = parseMultiPaxosMessage({ ...example, [field]: value });
      expect({ value, parsed }).toEqual({ value, parsed: undefined });
    }
  });

  it.each(['unknown', 'toString', '__proto__', 'Accept', ''])('drops the unknown type "%s"', (name) => {
    for (const example of examples) expect(parseMultiPaxosMessage({ ...example, type: name })).toBeUndefined();
  });

  it.each([undefined, null, 0, 'accept', [], [accept], new Uint8Array(3), () => accept])(
    'drops the non-message value %s',
    (value) => {
      expect(parseMultiPaxosMessage(value)).toBeUndefined();
    },
  );

  it('never throws when a field is replaced with an arbitrary value', async () => {
    const names = ['type', 'ballot', 'entries', 'votes', 'from', 'next', 'promised', 'ask', 'identity'];
    const value = fc.anything({
      withBigInt: true,
      withTypedArray: true,
      withNullPrototype: true,
      withSparseArray: true,
    });
    await fc.assert(
      fc.property(message, fc.constantFrom(...names), value, (base, field, any) => {
        const parsed = parseMultiPaxosMessage({ ...base, [field]: any });
        if (parsed !== undefined) expect(parseMultiPaxosMessage(parsed)).toEqual(parsed);
      }),
      { numRuns: budget(130, 2000) },
    );
  });
});

describe('parseMultiPaxosMessage with an invalid `accept`', () => {
  const cases: readonly [string, readonly unknown[]][] = [
    ['with a gap between entries', [command, { ...noop, index: 8 }]],
    ['with the same index twice', [command, { ...noop, index: 6 }]],
    ['whose entries go backwards', [noop, command]],
    ['with an entry that was proposed in a higher ballot', [{ ...command, ballot: above }]],
    ['with an entry that has no ballot', [{ ...command, ballot: null }]],
    ['with an entry at index 0', [{ ...command, index: 0 }]],
    ['with an entry at index MAX_SAFE_INTEGER', [{ ...command, index: Number.MAX_SAFE_INTEGER }]],
    ['with an entry of an unknown kind', [{ ...command, type: 'commands' }]],
    ['with a command that is not bytes', [{ ...command, data: [1, 2] }]],
    ['with a null membership', [{ ...members, data: null }]],
    ['with a membership that has no voters', [{ ...members, data: { voters: [], learners: voters } }]],
    ['with a member that both votes and learns', [{ ...members, data: { voters, learners: [voters[0]] } }]],
    ['with an entry that is not an object', [6]],
    ['with a hole in the list', Array(1)],
    ['with too many entries', new Array((1 << 20) + 1).fill(command)],
  ];

  it.each(cases)('drops an `accept` %s', (_, list) => {
    expect(parseMultiPaxosMessage({ ...accept, entries: list })).toBeUndefined();
  });
});

describe('parseMultiPaxosMessage with an invalid promise', () => {
  const [first, second] = promised.votes as [unknown, unknown];
  const cases: readonly [string, Partial<Record<keyof Promised, unknown>>][] = [
    ['with a vote before its `from` index', { from: 7 }],
    ['whose votes go backwards', { votes: [second, first] }],
    ['with two votes for one index', { votes: [first, first] }],
    ['with a vote that was cast above the promised ballot', { votes: [{ ballot: above, entry: command }] }],
    ['with a vote for an entry from a later ballot', { votes: [{ ballot: older, entry: noop }] }],
    ['with a vote that has no ballot', { votes: [{ entry: command }] }],
    ['with a vote that has no entry', { votes: [{ ballot }] }],
    ['whose `next` points to a vote that it already contains', { next: 8 }],
    ['that has `next` but no votes', { votes: [] }],
  ];

  it.each(cases)('drops a promise %s', (_, overrides) => {
    expect(parseMultiPaxosMessage({ ...promised, ...overrides })).toBeUndefined();
  });
});

it('`parseMultiPaxosMessage` drops a refusal whose promised ballot is not above the refused ballot', () => {
  expect(parseMultiPaxosMessage({ type: 'refused', ballot, promised: ballot })).toBeUndefined();
  expect(parseMultiPaxosMessage({ type: 'refused', ballot, promised: older })).toBeUndefined();
});
