import { expect, it } from 'vitest';
import { checkGroup, resolveSizeOption, maxPayloadBytes } from '../../../src/host/driver/group.ts';

it('`checkGroup` rejects a group name longer than 64 characters', () => {
  expect(checkGroup('g'.repeat(64))).toHaveLength(64);
  expect(() => checkGroup('g'.repeat(65))).toThrow('group');
});

it('`maxPayloadBytes` uses the smallest message size limit of this node and its known peers', () => {
  const limits: Record<string, number> = { a: 7096, b: 5096, c: 20_000 };
  const channel = { supports: { maxBytes: 9096 }, maxBytesTo: (id: string) => limits[id] };
  expect(['abcd', 'ba', 'da', 'c'].map((ids) => maxPayloadBytes(channel as never, [...ids]))).toEqual([
    1000, 1000, 3000, 5000,
  ]);
});

it('`resolveSizeOption` clamps a default size to the limit, but rejects a larger explicit size', () => {
  const usual = { size: 10 };
  expect([1, 9, 11].map((most) => resolveSizeOption('size', {}, usual, most))).toEqual([1, 9, 10]);
  expect(() => resolveSizeOption('size', {}, usual, 0)).toThrow('none does');
  expect(() => resolveSizeOption('size', usual, usual, 9)).toThrow('at most 9');
});
