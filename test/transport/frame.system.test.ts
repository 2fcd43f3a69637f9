import { describe, expect, it } from 'vitest';
import { SendBuffer } from '../../src/transport/stream/send-buffer.ts';
import { parse } from './frame-setup.ts';

describe('FrameParser and SendBuffer', () => {
  it('parses a large frame that arrives one byte at a time', () => {
    const buffer = new SendBuffer();
    buffer.append(1, new Uint8Array(140_000).fill(3)); // larger than a frame's initial allocation
    const stream = buffer.view().slice();
    const { frames } = parse(stream, Array.from(stream.keys()), 300_000);
    expect(frames.map((frame) => frame.join(''))).toEqual([`1${'3'.repeat(140_000)}`]);
  });
});
