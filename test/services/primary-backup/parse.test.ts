import { describe, expect, it } from 'vitest';
import { initialState, parseMessage, type EpochRecord } from '../../../src/entries/primary-backup.ts';
import type { FailoverMessage } from '../../../src/services/primary-backup/messages.ts';
import {
  formatRecord,
  isOlderRecord,
  isSameRecord,
  MAX_ENDS,
  parseRecord,
} from '../../../src/services/primary-backup/record.ts';

const MESSAGES: readonly FailoverMessage[] = [
  { type: 'poll', id: 1, lastLogTerm: 2, lastLogIndex: 3 },
  { type: 'pollReply', id: 1, granted: true, hearsPrimary: false, isPrimary: false },
  { type: 'fence', term: 4, lastLogTerm: 2, lastLogIndex: 3 },
  { type: 'fenceReply', term: 4, granted: false },
  { type: 'leaving' },
];

const RECORD: EpochRecord = {
  epoch: 3,
  primary: 'b',
  inSync: ['a', 'b'],
  copies: 2,
  start: { term: 3, index: 9 },
  ends: [{ term: 2, index: 8 }],
};
const TEXT =
  '{"format":1,"epoch":3,"primary":"b","inSync":["a","b"],"copies":2,"start":{"term":3,"index":9},"ends":[{"term":2,"index":8}]}';

const endsOf = (length: number): EpochRecord['ends'] => Array.from({ length }, (_, i) => ({ term: i, index: i }));

describe('parseMessage', () => {
  it.each(MESSAGES)('accepts a $type message and strips unknown fields', (message) => {
    expect(parseMessage({ ...message, more: 1 })).toStrictEqual(message);
  });

  it.each(MESSAGES)('refuses a $type with a field that is missing or wrong', (message) => {
    for (const field of Object.keys(message))
      for (const value of [undefined, null, -1, 0.5, 2 ** 53, '1', {}])
        expect(parseMessage({ ...message, [field]: value }), field).toBeUndefined();
  });

  it('accepts log replication messages, but not Raft vote requests', () => {
    expect(parseMessage({ type: 'timeoutNow', term: 2 })).toEqual({ type: 'timeoutNow', term: 2 });
    const vote = { type: 'requestVote', term: 2, lastLogTerm: 1, lastLogIndex: 1, transfer: false };
    for (const value of [vote, { type: 'constructor' }, null, 'poll', []]) expect(parseMessage(value)).toBeUndefined();
  });
});

describe('the epoch record', () => {
  it('has a stable serialized form', () => {
    expect([formatRecord(RECORD), parseRecord(TEXT)]).toEqual([TEXT, RECORD]);
  });

  it('round-trips its optional fields, and includes them in comparisons', () => {
    const full: Required<EpochRecord> = { ...RECORD, changes: 5, forced: 2, cluster: 'c'.repeat(32) };
    expect(parseRecord(formatRecord(full))).toEqual(full);
    for (const field of ['changes', 'forced', 'cluster'])
      expect(isSameRecord(full, { ...full, [field]: undefined }), field).toBe(false);
  });

  it('is ordered by `epoch` and then by `changes` after a round trip', () => {
    const records = [{ epoch: 2, changes: 7 }, {}, { changes: 1 }, { changes: 2 }, { epoch: 4 }].map((fields) =>
      parseRecord(formatRecord({ ...RECORD, ...fields }))!,
    );
    for (const [i, record] of records.entries())
      expect(records.filter((other) => isOlderRecord(other, record))).toEqual(records.slice(0, i));
  });

  it('is compared by value, regardless of key order', () => {
    expect(isSameRecord(RECORD, { ...RECORD, start: { index: 9, term: 3 } })).toBe(true);
    expect([isSameRecord(RECORD, { ...RECORD, copies: 1 }), isSameRecord(RECORD, null)]).toEqual([false, false]);
  });

  it('holds at most MAX_ENDS epoch ends', () => {
    expect(parseRecord(formatRecord({ ...RECORD, ends: endsOf(MAX_ENDS) }))?.ends).toHaveLength(MAX_ENDS);
    expect(parseRecord(formatRecord({ ...RECORD, ends: endsOf(MAX_ENDS + 1) }))).toBeUndefined();
  });

  it.each([
    { format: 2 },
    { epoch: -1 },
    { primary: 'c' },
    { inSync: ['b', 'b'] },
    { inSync: ['b', ''] },
    { copies: 0 },
    { copies: 3 },
    { start: null },
    { ends: [{ term: 1 }] },
  ])('is refused with %j', (wrong) => {
    expect(parseRecord(JSON.stringify({ format: 1, ...RECORD, ...wrong }))).toBeUndefined();
  });

  it.each(['', '{', 'null', '7', '[]'])('cannot be parsed from %j', (text) => {
    expect(parseRecord(text)).toBeUndefined();
  });
});

describe('initialState', () => {
  it.each([
    ['acks', { acks: -1 }],
    ['acks', { acks: 1.5 }],
    ['acks', { acks: 'most' }],
    ['minInSync', { minInSync: 0 }],
    ['minInSync', { acks: 1, minInSync: 2 }],
    ['maxLagMs', { heartbeatIntervalMs: 10, maxLagMs: 39 }],
    ['failover', { failover: 'never' }],
  ])('rejects an invalid %s in %j', (name, options) => {
    expect(() => initialState({ id: 'a', ...(options as object) })).toThrow(name);
  });
});
