import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { MalformedError, type JournalRecord } from '../../../src/entries/core.ts';
import type { SnapshotHeader } from '../../../src/paxos/multi-paxos/commands.ts';
import type { VoteRecord } from '../../../src/paxos/multi-paxos/entry.ts';
import { decodeRecord, encodeRecords, snapshotHeader } from '../../../src/paxos/multi-paxos/record-codec.ts';
import { budget } from '../../support/budget.ts';
import { record } from './any-message.ts';

const codec = messagePackCodec();
const ballot = { round: 3, proposer: 'a' };
const entry = { type: 'command', index: 9, ballot, data: Uint8Array.of(1, 2, 3) } as const;
const vote: VoteRecord = { type: 'vote', number: 7, ballot, entry, chosenIndex: 8 };
const bytesOf = (written: VoteRecord): Uint8Array => encodeRecords('g', [written])[0]!.data;

/** A record as a journal returns it: a view into a larger buffer. */
function asBufferView({ data, ...rest }: JournalRecord): JournalRecord {
  const larger = new Uint8Array(data.length + 7).fill(0xff);
  larger.set(data, 3);
  return { ...rest, data: larger.subarray(3, 3 + data.length) };
}

describe('Multi-Paxos record codec', () => {
  it('round-trips each record independently', async () => {
    await fc.assert(
      fc.property(fc.array(record, { maxLength: 5 }), (written) => {
        expect(encodeRecords('group', written).map((one) => decodeRecord(asBufferView(one)))).toEqual(written);
      }),
      { numRuns: budget(60, 1000) },
    );
  });

  it('uses the vote number as the journal index, and 0 for other records', () => {
    const records = encodeRecords('g', [vote, { type: 'introduced' }, { ...vote, number: 8 }]);
    expect(records.map(({ group, index }) => [group, index])).toEqual([
      ['g', 7],
      ['g', 0],
      ['g', 8],
    ]);
  });

  it('encodes a vote in 32 bytes plus the proposer id and the payload', () => {
    expect(bytesOf(vote)).toHaveLength(1 + 9 + 8 + 8 + 5 + 1 + 3);
  });

  it('does not overwrite earlier records when encoding more', () => {
    const [first] = encodeRecords('g', [vote]);
    encodeRecords('g', [{ ...vote, chosenIndex: 1 }]);
    expect(decodeRecord(first!)).toEqual(vote);
  });

  it('rejects a vote that is truncated or has trailing bytes', () => {
    const data = bytesOf(vote);
    for (let end = 0; end < data.length; end++) {
      expect(() => decodeRecord({ group: 'g', index: 7, data: data.subarray(0, end) })).toThrow(MalformedError);
    }
    expect(() => decodeRecord({ group: 'g', index: 7, data: Uint8Array.of(...data, 0) })).toThrow(MalformedError);
  });

  it.each([
    ['a vote without a number', 0, bytesOf(vote)],
    ['a non-vote record with a number', 5, codec.encode({ type: 'introduced' })],
    ['a vote of another version', 1, Uint8Array.of(2, ...bytesOf(vote).subarray(1))],
    ['a vote with ballot round 0', 1, bytesOf({ ...vote, ballot: { round: 0, proposer: 'a' } })],
    ['a vote in a ballot below that of the entry', 1, bytesOf({ ...vote, ballot: { round: 2, proposer: 'a' } })],
    ['a vote for index 0', 1, bytesOf({ ...vote, entry: { ...entry, index: 0 } })],
    ['a vote with a fractional `chosenIndex`', 1, bytesOf({ ...vote, chosenIndex: 1.5 })],
    ['an unknown record', 0, codec.encode({ type: 'vote' })],
    ['nothing', 0, codec.encode(null)],
    ['a `ballots` record without `begun`', 0, codec.encode({ type: 'ballots', promised: ballot, chosenIndex: 1 })],
    [
      'a `ballots` record with an invalid ballot',
      0,
      codec.encode({ type: 'ballots', promised: 5, begun: null, chosenIndex: 1 }),
    ],
    [
      'a `ballots` record with a fractional `chosenIndex`',
      0,
      codec.encode({ type: 'ballots', promised: null, begun: null, chosenIndex: 0.5 }),
    ],
    ['a `founding` record without a membership', 0, codec.encode({ type: 'founding', identity: 'x', admitted: true })],
    [
      'an `acquaintance` record with an invalid node id',
      0,
      codec.encode({ type: 'acquaintance', member: 'a b', identity: 'x' }),
    ],
    [
      'an `acquaintance` record with an empty identity',
      0,
      codec.encode({ type: 'acquaintance', member: 'a', identity: '' }),
    ],
  ])('rejects a malformed record: %s', (_, index, data) => {
    expect(() => decodeRecord({ group: 'g', index, data })).toThrow(MalformedError);
  });

  it('throws only MalformedError on arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 1 }), fc.uint8Array({ maxLength: 60 }), (index, rest) => {
        try {
          decodeRecord({ group: 'g', index, data: Uint8Array.of(index === 1 ? 1 : 0x82, ...rest) });
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedError);
        }
      }),
      { numRuns: budget(130, 2000) },
    );
  });
});

describe('snapshotHeader', () => {
  const membership = { voters: [{ id: 'a', address: 'host:1' }], learners: [] };
  const header: SnapshotHeader = { index: 12, firstIndex: 13, voteCount: 40, membership };
  const content = Uint8Array.of(1, 2, 3, 4, 5);

  it('round-trips a snapshot split into two chunks at any offset', async () => {
    const whole = Uint8Array.of(...snapshotHeader.encode(header), ...content);
    for (let cut = 0; cut <= whole.length; cut++) {
      const opened = await snapshotHeader.open(chunks(whole.subarray(0, cut), whole.subarray(cut)));
      const bytes: number[] = [];
      for await (const chunk of opened.rest) bytes.push(...chunk);
      expect({ header: opened.header, bytes }).toEqual({ header, bytes: [...content] });
    }
  });

  it('decodes an incomplete header as undefined', () => {
    const bytes = snapshotHeader.encode(header);
    expect(snapshotHeader.decode(bytes.subarray(0, -1))).toBeUndefined();
    expect(snapshotHeader.decode(bytes)).toEqual(header);
  });

  it.each([
    ['index 0', { index: 0, firstIndex: 1 }],
    ['a fractional index', { index: 1.5 }],
    ['a gap between the snapshot and the log', { firstIndex: 14 }],
    ['`firstIndex` 0', { firstIndex: 0 }],
    ['a negative number of votes', { voteCount: -1 }],
    ['no members', { membership: null }],
  ])('rejects a header with %s', (_, wrong) => {
    const bytes = snapshotHeader.encode({ ...header, ...wrong } as SnapshotHeader);
    expect(() => snapshotHeader.decode(bytes)).toThrow(MalformedError);
  });
});

async function* chunks(...pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* pieces;
}
