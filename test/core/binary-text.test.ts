import { describe, expect, it } from 'vitest';
import { keyText, toBinary } from '../../src/core/binary-text.ts';

describe.each([1, 64, 65, 8192, 8193])('toBinary with %i bytes', (length) => {
  const endingWith = (last: number) => Uint8Array.from({ length }, (_, at) => (at === length - 1 ? last : at % 0x80));

  it.each([0, 0x7f, 0x80, 0xff])('returns one character per byte when the last byte is %i', (last) => {
    const bytes = endingWith(last);
    expect(toBinary(bytes)).toBe(Buffer.from(bytes).toString('latin1'));
  });
});

it('`keyText` keeps a byte-order mark at the start of a key', () => {
  expect(keyText(toBinary('\uFEFFid'))).toBe('\uFEFFid');
});
