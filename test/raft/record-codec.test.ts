import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import { isNodeId, MalformedError, type JournalRecord } from '../../src/entries/core.ts';
import { configurationOf, type RaftRecord } from '../../src/entries/raft.ts';
import { decodeEntry, decodeRecord, encodeRecord, snapshotHeader } from '../../src/raft/leader-log/record-codec.ts';
import { budget } from '../support/budget.ts';
import { configuration } from './any-message.ts';

const codec = messagePackCodec();
const term = fc.maxSafeNat();
const index = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const nodeId = fc.stringMatching(/^[\x21-\x7e]{1,20}$/).filter(isNodeId);
const identity = fc.string({ minLength: 1, maxLength: 64 });
const record: fc.Arbitrary<RaftRecord> = fc.oneof(
  fc.record({ type: fc.constant('command' as const), index, term, data: fc.uint8Array() }),
  fc.record({ type: fc.constant('noop' as const), index, term, data: fc.constant(null) }),
  fc.record({ type: fc.constant('configuration' as const), index, term, data: configuration }),
  fc.record({ type: fc.constant('hardState' as const), term, votedFor: fc.option(nodeId) }),
  fc.record({ type: fc.constant('identity' as const), identity, admitted: fc.boolean(), introduced: fc.boolean() }),
  fc.record({ type: fc.constant('introduced' as const), member: nodeId, identity }),
);

/** A record as a journal returns it: a view into a larger buffer. */
function asBufferView(record: JournalRecord): JournalRecord {
  const larger = new Uint8Array(record.data.length + 7).fill(0xff);
  larger.set(record.data, 3);
  return { ...record, data: larger.subarray(3, 3 + record.data.length) };
}

function bytesOf(kind: number, atTerm: number, body: Uint8Array = new Uint8Array(0)): Uint8Array {
  const data = new Uint8Array(9 + body.length);
  data[0] = kind;
  new DataView(data.buffer).setFloat64(1, atTerm);
  data.set(body, 9);
  return data;
}

describe('Raft record codec', () => {
  it('round-trips every record', async () => {
    await fc.assert(
      fc.property(record, (written) => {
        expect(decodeRecord(asBufferView(encodeRecord('group', written)))).toEqual(written);
      }),
      { numRuns: budget(60, 1000) },
    );
  });

  it("uses an entry's index as the journal index, and 0 for `hardState`", () => {
    const entry: RaftRecord = { type: 'noop', index: 7, term: 2, data: null };
    expect(encodeRecord('g', entry)).toMatchObject({ group: 'g', index: 7 });
    expect(encodeRecord('g', { type: 'hardState', term: 2, votedFor: null })).toMatchObject({ group: 'g', index: 0 });
  });

  const hardState = bytesOf(0, 3, codec.encode('a'));
  const malformed: readonly [string, number, Uint8Array][] = [
    ['that is empty', 1, new Uint8Array(0)],
    ['that is truncated in its header', 1, bytesOf(1, 1).subarray(0, 8)],
    ['of an unknown kind', 1, bytesOf(6, 1)],
    ['of an unknown kind at index 0', 0, bytesOf(6, 1)],
    ['of kind 255', 1, bytesOf(255, 1)],
    ['of an entry at index 0', 0, bytesOf(1, 1)],
    ['of a term and vote at a log index', 5, hardState],
    ['whose term is a fraction', 1, bytesOf(1, 1.5)],
    ['whose term is negative', 1, bytesOf(1, -1)],
    ['whose term is NaN', 1, bytesOf(1, NaN)],
    ['whose term is infinite', 1, bytesOf(1, Infinity)],
    ['whose term is not a safe integer', 1, bytesOf(1, 2 ** 53)],
    ['whose vote is a number', 0, bytesOf(0, 1, codec.encode(5))],
    ['whose vote is not a node id', 0, bytesOf(0, 1, codec.encode('a b'))],
    ['whose vote is missing', 0, bytesOf(0, 1)],
    ['whose identity is missing', 0, bytesOf(4, 0)],
    ['whose identity is not a list', 0, bytesOf(4, 0, codec.encode('id'))],
    ['whose identity is empty', 0, bytesOf(4, 0, codec.encode(['', true, true]))],
    ['whose identity is too long', 0, bytesOf(4, 0, codec.encode(['x'.repeat(65), true, true]))],
    ['whose admission is not a boolean', 0, bytesOf(4, 0, codec.encode(['id', 1, true]))],
    ['of an identity at a log index', 1, bytesOf(4, 0, codec.encode(['id', true, true]))],
    ['of an introduction without a member', 0, bytesOf(5, 0, codec.encode(['a b', 'id']))],
    ['of an introduction without identity', 0, bytesOf(5, 0, codec.encode(['a']))],
    ['whose configuration is missing', 1, bytesOf(3, 1)],
    ['whose configuration is invalid', 1, bytesOf(3, 1, codec.encode({ voters: 1 }))],
    ['whose configuration is truncated', 1, bytesOf(3, 1, codec.encode({ voters: [] }).subarray(0, 3))],
  ];

  it.each(malformed)('rejects a record %s', (_, index, data) => {
    expect(() => decodeRecord({ group: 'g', index, data })).toThrow(MalformedError);
  });

  it('decodeEntry() rejects a `hardState` record', () => {
    expect(() => decodeEntry({ group: 'g', index: 0, data: hardState })).toThrow(MalformedError);
  });

  it('throws only MalformedError on arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 2 }), fc.nat({ max: 7 }), fc.uint8Array({ maxLength: 40 }), (index, kind, rest) => {
        const data = Uint8Array.of(kind, ...rest);
        try {
          decodeRecord({ group: 'g', index, data });
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedError);
        }
      }),
      { numRuns: budget(130, 2000) },
    );
  });
});

describe('snapshotHeader', () => {
  const voters = [{ id: 'a', address: 'host:1' }];
  const header = { index: 12, term: 3, configuration: configurationOf(voters) };
  const content = Uint8Array.of(1, 2, 3, 4, 5);
  const whole = Uint8Array.of(...snapshotHeader.encode(header), ...content);

  async function* chunks(...pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
    yield* pieces;
  }

  async function open(...pieces: readonly Uint8Array[]): Promise<unknown> {
    const { header, rest } = await snapshotHeader.open(chunks(...pieces));
    const bytes: number[] = [];
    for await (const chunk of rest) bytes.push(...chunk);
    return { header, bytes };
  }

  const expected = { header, bytes: [...content] };

  it('round-trips a snapshot split into two chunks at any offset', async () => {
    for (let cut = 0; cut <= whole.length; cut++) {
      expect(await open(whole.subarray(0, cut), whole.subarray(cut))).toEqual(expected);
    }
  });

  it('round-trips a snapshot delivered one byte at a time', async () => {
    expect(await open(...Array.from(whole, (byte) => Uint8Array.of(byte)))).toEqual(expected);
  });

  it('accepts a snapshot with an empty body', async () => {
    expect(await open(snapshotHeader.encode(header))).toEqual({ header, bytes: [] });
  });

  it('rejects a snapshot truncated anywhere in its header', async () => {
    const length = snapshotHeader.encode(header).length;
    for (let end = 0; end < length; end++) {
      await expect(open(whole.subarray(0, end))).rejects.toThrow(MalformedError);
    }
  });

  it('rejects a header length above 1 MiB before reading the header', async () => {
    await expect(open(Uint8Array.of(0x00, 0x10, 0x00, 0x01))).rejects.toThrow('claims 1048577 bytes');
  });

  it('allows a header length of exactly 1 MiB', () => {
    expect(snapshotHeader.decode(Uint8Array.of(0x00, 0x10, 0x00, 0x00, 1))).toBeUndefined();
  });

  it.each([
    ['nothing', null],
    ['only a number', 5],
    ['no index', { term: 1, configuration: { voters } }],
    ['a fractional term', { index: 1, term: 1.5, configuration: { voters } }],
    ['no configuration', { index: 1, term: 1 }],
    ['index 0', { index: 0, term: 1, configuration: { voters } }],
    ['a negative index', { index: -1, term: 1, configuration: { voters } }],
    ['a negative term', { index: 1, term: -1, configuration: { voters } }],
  ])('rejects a header that contains %s', (_, value) => {
    const body = codec.encode(value);
    const bytes = new Uint8Array(4 + body.length);
    new DataView(bytes.buffer).setUint32(0, body.length);
    bytes.set(body, 4);
    expect(() => snapshotHeader.decode(bytes)).toThrow(MalformedError);
  });
});
