import { expect, it } from 'vitest';
import { findDifference } from '../../../src/tools/testing/compare.ts';
import { isSame } from '../../../src/tools/testing/linearizability/canonical.ts';

const PLAIN = [
  ...[null, 0, NaN, false, '', 1, '1', 1n],
  ...[[], [1, 2], [2, 1], [12], [1, 2, 3], [1, 2, 4], [1, 2, undefined], [[1], 2]],
  ...[{}, { 0: 1, 1: 2 }, { a: 1 }, { b: 1 }, { a: 1, b: 2 }, { a: 1, b: 3 }, { 'a:1,b': 2 }],
  ...[Uint8Array.of(1, 2), Uint8Array.of(0x12), Uint8Array.of(1, 2, 3), Uint8Array.of(1, 2, 4)],
];
const COLLECTIONS = [
  new Set(),
  new Set([1, 2]),
  new Set([1, 3]),
  new Map(),
  new Map([[1, 2]]),
  new Map([[1, 3]]),
  new Map([[2, 3]]),
];

it.each<[string, unknown[], (a: unknown, b: unknown) => boolean]>([
  ['a conformance suite', [...PLAIN, ...COLLECTIONS], (a, b) => findDifference(a, b) === null],
  ['the linearizability checker', PLAIN, isSame],
])('%s treats a value as equal to its copy but not to similar values', (_, values, equals) => {
  const copies = structuredClone(values);
  const matches = values.map((value) => copies.flatMap((copy, i) => (equals([value], [copy]) ? i : [])));
  expect(matches).toEqual(values.map((_, i) => [i]));
});

it('`findDifference` compares dates by timestamp', () => {
  const differences = [4, 5, 6].map((ms) => findDifference(new Date(5), new Date(ms)));
  expect(differences).toEqual(['at .time: expected 5, saw 4', null, 'at .time: expected 5, saw 6']);
});

it('`findDifference` treats -0 as 0, and an undefined field as missing', () => {
  expect(findDifference({ a: 0, b: undefined }, { a: -0 })).toBeNull();
});
