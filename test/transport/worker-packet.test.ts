import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isQuorateError } from '../../src/entries/core.ts';
import { parseHello } from '../../src/transport/worker/hello.ts';
import { packedBytes, PacketReader, PacketWriter } from '../../src/transport/worker/packet.ts';
import { budget } from '../support/budget.ts';

const messages = fc.array(
  fc.record({
    channel: fc.string({ unit: 'grapheme-ascii', minLength: 1, maxLength: 64 }),
    body: fc.uint8Array({ maxLength: 300 }),
  }),
  { maxLength: 50 },
);

/** All messages of a packet. @throws MalformedError */
function read(bytes: Uint8Array): { readonly channel: string; readonly body: Uint8Array }[] {
  const packet = new PacketReader(bytes, 300);
  const found = [];
  while (packet.hasMore) found.push(packet.next());
  return found;
}

describe('a packet', () => {
  it('round-trips its messages, even with a reused writer', async () => {
    const writer = new PacketWriter();
    await fc.assert(
      fc.property(messages, fc.integer({ min: 0, max: 0xffff_ffff }), (sent, taken) => {
        for (const { channel, body } of sent) writer.append(channel, body);
        expect(writer.bufferedBytes).toBe(sent.reduce((sum, { channel, body }) => sum + packedBytes(channel, body), 0));
        const bytes = writer.take(taken);
        expect(bytes.buffer.byteLength).toBe(bytes.length); // the buffer is transferred, so it must hold nothing else
        expect(new PacketReader(bytes, 300).ackCount).toBe(taken);
        expect(read(bytes)).toEqual(sent);
        expect(writer.bufferedBytes).toBe(0);
      }),
    );
  });

  it('is either parsed or rejected as malformed, for arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
        for (const parse of [read, parseHello]) {
          try {
            parse(bytes);
          } catch (error) {
            if (!isQuorateError(error, 'malformed')) throw error;
          }
        }
      }),
      { numRuns: budget(200, 1000) },
    );
  });
});

it('PacketWriter grows to fit a large message, and can be reused afterwards', () => {
  const writer = new PacketWriter();
  for (const length of [1_100_000, 3]) {
    writer.append('c', new Uint8Array(length).fill(7));
    const { body } = new PacketReader(writer.take(0), length).next();
    expect([body.length, body.at(-1)]).toEqual([length, 7]);
  }
});
