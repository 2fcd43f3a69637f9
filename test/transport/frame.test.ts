import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { WINDOW } from '../../src/traffic/rpc/streams/link.ts';
import { FrameParser, LENGTH_BYTES } from '../../src/transport/stream/frame.ts';
import { SendBuffer } from '../../src/transport/stream/send-buffer.ts';
import { budget } from '../support/budget.ts';
import { parse } from './frame-setup.ts';

/** A reference parser that reads the whole stream at once. */
function parseNaively(stream: Uint8Array, maxFrameBytes: number): { frames: number[][]; bad: number[] } {
  const frames: number[][] = [];
  for (let at = 0; at + LENGTH_BYTES <= stream.length;) {
    const length = new DataView(stream.buffer, stream.byteOffset).getUint32(at);
    if (length === 0 || length > maxFrameBytes) return { frames, bad: [length] };
    if (at + LENGTH_BYTES + length > stream.length) break;
    frames.push([...stream.slice(at + LENGTH_BYTES, at + LENGTH_BYTES + length)]);
    at += LENGTH_BYTES + length;
  }
  return { frames, bad: [] };
}

describe('FrameParser and SendBuffer', () => {
  it('round-trips all frames however the stream is chunked', async () => {
    const bodies = fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 12 });
    await fc.assert(
      fc.property(bodies, fc.array(fc.nat(600), { maxLength: 30 }), (sent, cuts) => {
        const buffer = new SendBuffer();
        for (const body of sent) buffer.append(7, body);
        const expected = sent.map((body) => [7, ...body]);
        expect(parse(buffer.view().slice(), cuts, 100)).toEqual({ frames: expected, bad: [] });
      }),
      { numRuns: budget(100, 500) },
    );
  });

  it('agrees with a naive parser on arbitrary bytes', async () => {
    const smallLength = fc.nat(12).map((length) => [0, 0, 0, length]);
    const bytes = fc.array(fc.oneof(smallLength, fc.array(fc.nat(255), { maxLength: 6 })), { maxLength: 20 });
    await fc.assert(
      fc.property(bytes, fc.array(fc.nat(100), { maxLength: 10 }), (parts, cuts) => {
        const stream = Uint8Array.from(parts.flat());
        expect(parse(stream, cuts, 10)).toEqual(parseNaively(stream, 10));
      }),
      { numRuns: budget(200, 2000) },
    );
  });

  it("does not allocate a frame's declared length before its bytes arrive", () => {
    const parser = new FrameParser(1 << 30, { frame: () => true, badLength: () => expect.fail() });
    const before = process.memoryUsage().arrayBuffers;
    parser.push(Uint8Array.of(0x3f, 0xff, 0xff, 0xff, 1, 2, 3));
    expect(parser.bufferedBytes).toBe(7);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(1 << 20);
  });

  it('stops parsing permanently when the frame callback returns false', () => {
    const frames: number[] = [];
    const parser = new FrameParser(100, {
      frame: (bytes) => frames.push(bytes[0]!) < 2,
      badLength: () => expect.fail(),
    });
    const frame = (first: number): number[] => [0, 0, 0, 1, first];
    parser.push(Uint8Array.from([1, 2, 3].flatMap(frame)));
    parser.push(Uint8Array.from(frame(4)));
    expect(frames).toEqual([1, 2]);
  });

  it('reuses a send buffer that has grown to hold a full stream window', () => {
    const buffer = new SendBuffer();
    const fill = (): ArrayBufferLike => {
      buffer.clear();
      for (let bytes = 0; bytes < WINDOW; bytes += 65_536) buffer.append(1, new Uint8Array(65_600));
      return buffer.view().buffer;
    };
    expect(fill()).toBe(fill());
  });

  it('keeps little memory in idle send buffers, and never gives two of them the same memory', () => {
    const buffers = Array.from({ length: 20 }, () => new SendBuffer());
    for (let round = 0; round < 3; round++) {
      for (const buffer of buffers) buffer.append(1, new Uint8Array(600_000));
      expect(new Set(buffers.map((buffer) => buffer.view().buffer)).size).toBe(20);
      for (const buffer of buffers) buffer.clear();
      expect(buffers.map((buffer) => buffer.view().buffer.byteLength)).toEqual(Array(20).fill(4096));
    }
  });

  it('reuses a small send buffer, and shrinks a very large buffer on clear()', () => {
    const buffer = new SendBuffer();
    buffer.append(1, new Uint8Array(10_000));
    const first = buffer.view().buffer;
    buffer.clear();
    buffer.append(1, new Uint8Array(10_000));
    expect(buffer.view().buffer).toBe(first);
    buffer.append(1, new Uint8Array(3 << 20));
    buffer.clear();
    expect(buffer.view().buffer.byteLength).toBeLessThan(1 << 20);
    expect(buffer.used).toBe(0);
  });
});
