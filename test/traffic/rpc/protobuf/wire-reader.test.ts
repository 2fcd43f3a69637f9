import { expect, it } from 'vitest';
import { WireReader } from '../../../../src/traffic/rpc/protobuf/wire-reader.ts';

it('WireReader skips every wire type, and does not count sibling groups toward the nesting limit', () => {
  const group = [11, 8, 200, 1, 9, 0, 0, 0, 0, 0, 0, 0, 0, 10, 1, 12, 19, 20, 13, 0, 0, 0, 0, 12];
  const reader = new WireReader(Uint8Array.from([...Array.from({ length: 101 }, () => group).flat(), 77]));
  for (let i = 0; i < 101; i++) reader.skip(reader.tag());
  expect(reader.varint()).toBe(77);
});

it('WireReader does not read past the end of a message that is a view into a larger buffer', () => {
  const reader = new WireReader(Uint8Array.of(9, 7, 0, 0, 0, 1, 2, 3, 4).subarray(1, 8));
  expect(reader.fixed(4).getUint32(0, true)).toBe(7);
  expect(() => reader.fixed(4)).toThrow('is cut short');
});
