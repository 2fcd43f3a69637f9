import { describe, expect, it } from 'vitest';
import { readBuffer } from '../../../src/traffic/http/node/read-buffer.js';

describe('what a socket has read', () => {
  it.each([1, 5000, 32_767, 32_768, 65_536])('stays as it was when more comes: %i bytes', (length) => {
    const received: Buffer[] = [];
    const { buffer, callback } = readBuffer({ glance: () => false, received: (data) => received.push(data) });
    const memory = buffer as () => Buffer;
    for (const byte of [1, 2, 3]) {
      const read = memory().fill(byte, 0, length);
      callback(length, read);
    }
    expect(received.map((data) => [data.length, data[0], data.at(-1)])).toEqual(
      [1, 2, 3].map((byte) => [length, byte, byte]),
    );
  });
});
