import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { MalformedError } from '../../../src/entries/core.ts';
import type { LogEntry } from '../../../src/paxos/multi-paxos/entry.ts';
import { multiPaxosCodec } from '../../../src/paxos/multi-paxos/message-codec.ts';
import type { Accept, MultiPaxosMessage } from '../../../src/paxos/multi-paxos/messages.ts';
import { parseMultiPaxosMessage } from '../../../src/paxos/multi-paxos/parse.ts';
import { budget } from '../../support/budget.ts';
import { message } from './any-message.ts';

const codec = multiPaxosCodec();
const plain = messagePackCodec();

const ballot = { round: 3, proposer: 'id' };
const entries: readonly LogEntry[] = [
  { type: 'noop', index: 6, ballot: { round: 2, proposer: 'b' }, data: null },
  { type: 'command', index: 7, ballot, data: Uint8Array.of(1, 2, 3) },
  { type: 'membership', index: 8, ballot, data: { voters: [{ id: 'a', address: null }], learners: [] } },
];
const accept: Accept = { type: 'accept', ballot, entries, chosenIndex: 4, round: 9 };
const accepted: MultiPaxosMessage = { type: 'accepted', ballot, acceptedIndex: 8, round: 0 };
const empty = codec.encode({ ...accept, entries: [] });

/** The lengths at which a truncated `accept` is still valid: its entry boundaries. */
const ends = [0, 1, 2].map((count) => codec.encode({ ...accept, entries: entries.slice(0, count) }).length);

describe('multiPaxosCodec', () => {
  it('round-trips every message', async () => {
    await fc.assert(
      fc.property(message, (sent) => {
        expect(parseMultiPaxosMessage(codec.decode(codec.encode(sent)))).toEqual(sent);
      }),
      { numRuns: budget(130, 2000) },
    );
  });

  it('round-trips consecutive messages of very different sizes', () => {
    for (const length of [0, 1, 5000, 5 << 20, 100]) {
      const entry = { type: 'command', index: 6, ballot, data: new Uint8Array(length).fill(7) } as const;
      const sent = { ...accept, entries: [entry, { ...entry, index: 7 }] };
      const received = codec.decode(codec.encode(sent)) as typeof sent;
      expect(received.entries.map(({ data }) => Buffer.compare(data, entry.data))).toEqual([0, 0]);
    }
  });

  it('reads plain MessagePack as well', async () => {
    await fc.assert(
      fc.property(message, (sent) => {
        expect(codec.decode(plain.encode(sent))).toEqual(plain.decode(plain.encode(sent)));
      }),
    );
  });

  it("adds 5 bytes per entry, plus the entry's ballot if it differs from the message's", () => {
    const entry = { type: 'command', index: 6, ballot, data: new Uint8Array(128) } as const;
    const [same, other] = [ballot, { round: 2, proposer: 'b' }].map(
      (proposedIn) => codec.encode({ ...accept, entries: [{ ...entry, ballot: proposedIn }] }).length,
    );
    expect(empty).toHaveLength(1 + 8 + 3 + 3 * 8);
    expect([same, other]).toEqual([empty.length + 5 + 128, empty.length + 5 + 128 + 8 + 2]);
  });

  it('encodeShared() returns a buffer that the next call overwrites', () => {
    const first = codec.encodeShared!(accept);
    const copy = first.slice();
    codec.encodeShared!(accepted);
    expect(first).not.toEqual(copy);
    expect(codec.encode(accept)).toEqual(copy);
  });

  it.each([accept, accepted])('rejects a $type message truncated inside any field', (sent) => {
    const bytes = codec.encode(sent);
    for (let length = 0; length < bytes.length; length++) {
      if (sent === accept && ends.includes(length)) continue;
      expect(() => codec.decode(bytes.subarray(0, length)), `${length} bytes`).toThrow(MalformedError);
    }
  });

  it.each([
    ['nothing', Uint8Array.of()],
    ['an unknown kind of message', Uint8Array.of(3, ...empty.subarray(1))],
    ['a reply with trailing bytes', Uint8Array.of(...codec.encode(accepted), 0)],
    ['an unknown kind of entry', Uint8Array.of(...empty, 4, 0, 0, 0, 0)],
    ['a no-op with data', Uint8Array.of(...empty, 2, 0, 0, 0, 1, 7)],
    ['an invalid membership', Uint8Array.of(...empty, 3, 0, 0, 0, 1, 0xc1)],
    ['an entry whose length exceeds the message', Uint8Array.of(...empty, 1, 255, 255, 255, 255, 0)],
  ])('refuses %s', (_, bytes) => {
    expect(() => codec.decode(bytes)).toThrow(MalformedError);
  });

  it('throws only MalformedError on arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 3 }), fc.uint8Array({ maxLength: 80 }), (kind, rest) => {
        try {
          codec.decode(Uint8Array.of(kind, ...rest));
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedError);
        }
      }),
      { numRuns: budget(200, 3000) },
    );
  });

  it('leaves validation of numbers and ballots to the parser', () => {
    for (const wrong of [
      { acceptedIndex: 1.5 },
      { ballot: { round: 0, proposer: 'a' } },
      { ballot: { round: 1, proposer: '' } },
    ]) {
      expect(parseMultiPaxosMessage(codec.decode(codec.encode({ ...accepted, ...wrong })))).toBeUndefined();
    }
  });
});
