import { expect, it } from 'vitest';
import { checkGroup } from '../../../src/entries/host.js';
import { maxPayloadBytes } from '../../../src/io/driver/group.js';

it('the name of a group has 64 characters at most', () => {
  expect(checkGroup('g'.repeat(64))).toHaveLength(64);
  expect(() => checkGroup('g'.repeat(65))).toThrow('group');
});

it('a payload fits the smallest limit among this node and its known peers', () => {
  const limits: Record<string, number> = { a: 7096, b: 5096, c: 20_000 };
  const channel = { supports: { maxBytes: 9096 }, maxBytesTo: (id: string) => limits[id] };
  expect(['abcd', 'ba', 'da', 'c'].map((ids) => maxPayloadBytes(channel as never, [...ids]))).toEqual([
    1000, 1000, 3000, 5000,
  ]);
});
