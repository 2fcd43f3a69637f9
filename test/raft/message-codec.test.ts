import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import { MalformedError } from '../../src/entries/core.ts';
import { configurationOf, parseMessage, type RaftMessage } from '../../src/entries/raft.ts';
import { raftCodec } from '../../src/raft/message-codec.ts';
import { budget } from '../support/budget.ts';
import { message } from './any-message.ts';

const codec = raftCodec();
const plain = messagePackCodec();

const append: RaftMessage & { type: 'appendEntries' } = {
  type: 'appendEntries',
  term: 3,
  prevLogIndex: 5,
  prevLogTerm: 2,
  entries: [
    { type: 'command', index: 6, term: 2, data: Uint8Array.of(1, 2, 3) },
    { type: 'noop', index: 7, term: 3, data: null },
    { type: 'configuration', index: 8, term: 3, data: configurationOf([{ id: 'a', address: null }]) },
  ],
  leaderCommit: 4,
  round: 9,
};
const accepted: RaftMessage = { type: 'appendEntriesReply', success: true, term: 3, matchIndex: 8, round: 0 };
const rejected: RaftMessage = {
  type: 'appendEntriesReply',
  success: false,
  term: 3,
  prevLogIndex: 5,
  conflictTerm: 1,
  conflictIndex: 2,
  round: 0,
};
const hot = [append, accepted, rejected];

/** The lengths at which a truncated append is still valid: its entry boundaries. */
const ends = [0, 1, 2].map((count) => codec.encode({ ...append, entries: append.entries.slice(0, count) }).length);

describe('raftCodec', () => {
  it('round-trips every message', async () => {
    await fc.assert(
      fc.property(message, (sent) => {
        expect(parseMessage(codec.decode(codec.encode(sent)))).toEqual(sent);
      }),
      { numRuns: budget(130, 2000) },
    );
  });

  it('round-trips consecutive messages of very different sizes', () => {
    for (const length of [0, 1, 5000, 5 << 20, 100]) {
      const entry = { type: 'command', index: 6, term: 3, data: new Uint8Array(length).fill(7) } as const;
      const sent = { ...append, entries: [entry, { ...entry, index: 7 }] };
      const { entries } = codec.decode(codec.encode(sent)) as typeof sent;
      expect(entries.map(({ data }) => Buffer.compare(data, entry.data))).toEqual([0, 0]);
    }
  });

  it('reads plain MessagePack as well', async () => {
    await fc.assert(
      fc.property(message, (sent) => {
        expect(codec.decode(plain.encode(sent))).toEqual(plain.decode(plain.encode(sent)));
      }),
    );
  });

  it('encodes an append in 41 bytes, plus 5 bytes and the payload for each same-term entry', () => {
    const heartbeat = codec.encode({ ...append, entries: [] });
    const entry = { type: 'command', index: 6, term: 2, data: new Uint8Array(128) } as const;
    expect(heartbeat).toHaveLength(41);
    expect(codec.encode({ ...append, entries: [entry] })).toHaveLength(41 + 5 + 128);
  });

  it('encodeShared() returns a buffer that the next call overwrites', () => {
    const first = codec.encodeShared!(append);
    const copy = first.slice();
    codec.encodeShared!(accepted);
    expect(first).not.toEqual(copy);
    expect(codec.encode(append)).toEqual(copy);
  });

  it.each(hot)('rejects a truncated $type (success: $success)', (sent) => {
    const bytes = codec.encode(sent);
    for (let length = 0; length < bytes.length; length++) {
      const cut = bytes.subarray(0, length);
      if (sent === append && ends.includes(length)) continue;
      expect(() => codec.decode(cut), `${length} bytes`).toThrow(MalformedError);
    }
  });

  it.each([accepted, rejected])('rejects $type with trailing bytes (success: $success)', (sent) => {
    expect(() => codec.decode(Uint8Array.of(...codec.encode(sent), 0))).toThrow(MalformedError);
  });

  it.each([
    ['nothing', Uint8Array.of()],
    ['an unknown kind of message', Uint8Array.of(4, ...new Uint8Array(40))],
    ['an unknown kind of entry', Uint8Array.of(...codec.encode({ ...append, entries: [] }), 4, 0, 0, 0, 0)],
    ['a no-op with a body', Uint8Array.of(...codec.encode({ ...append, entries: [] }), 2, 0, 0, 0, 1, 7)],
    ['an invalid configuration', Uint8Array.of(...codec.encode({ ...append, entries: [] }), 3, 0, 0, 0, 1, 0xc1)],
    [
      'an entry whose length exceeds the message',
      Uint8Array.of(...codec.encode({ ...append, entries: [] }), 1, 255, 255, 255, 255, 0),
    ],
  ])('refuses %s', (_, bytes) => {
    expect(() => codec.decode(bytes)).toThrow(MalformedError);
  });

  it('throws only MalformedError on arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 4 }), fc.uint8Array({ maxLength: 80 }), (kind, rest) => {
        try {
          codec.decode(Uint8Array.of(kind, ...rest));
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedError);
        }
      }),
      { numRuns: budget(200, 3000) },
    );
  });

  it('leaves validation of numbers to parseMessage', () => {
    expect(parseMessage(codec.decode(codec.encode({ ...accepted, matchIndex: 1.5 })))).toBeUndefined();
    expect(parseMessage(codec.decode(codec.encode({ ...append, term: -1 })))).toBeUndefined();
  });
});
