import { expect, it } from 'vitest';
import { codecsOf } from './shop.js';

it.each(['int32', 'sint32', 'sfixed32', 'uint32', 'fixed32'])('a %s keeps both ends of its range', (type) => {
  const { input } = codecsOf(`repeated ${type} list = 1; map<${type}, ${type}> byKey = 2;`);
  const list = /^[uf]/.test(type) ? [0, 2 ** 31, 2 ** 32 - 1] : [-(2 ** 31), -1, 2 ** 31 - 1];
  const value = { list, byKey: Object.fromEntries(list.map((item) => [item, item])) };
  expect(input.decode(input.encode(value))).toEqual(value);
});

it('a list that arrives in packed and single parts keeps all items, and none of the message before', () => {
  const { input } = codecsOf('repeated int32 list = 1;');
  const bytes = Uint8Array.of(0x0a, 2, 1, 2, 0x08, 3, 0x0a, 2, 4, 5);
  for (let i = 0; i < 3; i++) expect(input.decode(bytes)).toEqual({ list: [1, 2, 3, 4, 5] });
});

it('an entry of a map may repeat a key, begin with its value, or have no value', () => {
  const { input } = codecsOf('map<int32, int32> sums = 1;');
  const entries = ['0a0408011005', '0a0408011006', '0a0410070802', '0a020803'];
  expect(input.decode(Buffer.from(entries.join(''), 'hex'))).toEqual({ sums: { 1: 6, 2: 7, 3: 0 } });
});
