import { expect, it } from 'vitest';
import { compareValues } from '../../../../src/tools/testing/explorer/compare.ts';
import { Interner } from '../../../../src/tools/testing/explorer/interner.ts';
import { Networks } from '../../../../src/tools/testing/explorer/network.ts';
import { clonePlain } from '../../../../src/tools/testing/explorer/plain.ts';

const ASCENDING = [
  [2, 10, NaN, '2', 'a', false, true, 2n, 3n, undefined, null],
  [[], [9], [1, 2], [1, 3], new Set(), new Set([1, 2]), new Set([1, 3])],
  [new Map(), new Map([[1, 2]]), new Map([[1, 3]]), new Map([[2, 1]])],
  [Uint8Array.of(), Uint8Array.of(1, 2), Uint8Array.of(1, 3), {}, { a: 1 }, { a: 2 }, { b: 1 }],
].flat();

it('`compareValues` orders plain data structurally, and treats copies as equal', () => {
  const copies = structuredClone(ASCENDING);
  expect(ASCENDING.map((a) => copies.map((b) => Math.sign(compareValues(a, b))))).toEqual(
    ASCENDING.map((_a, i) => copies.map((_b, k) => Math.sign(i - k))),
  );
});

it('`Interner` gives distinct values distinct ids, and copies the same id', () => {
  const interner = new Interner(false);
  const values = [...ASCENDING, new Uint8Array(999).fill(1), new Uint8Array(999).fill(1, 0, 998)];
  const ids = values.map((value) => interner.id(value));
  expect(new Set(ids).size).toBe(values.length);
  expect(clonePlain(values).map((value) => interner.id(value))).toEqual(ids);
});

it('interning and comparison ignore the order of fields, Set members and Map keys', () => {
  const entries = Object.entries({ b: 1, a: 1, c: 0 });
  const [one, other] = [entries, entries.toReversed()].map((list) => [
    Object.fromEntries(list),
    new Set(list),
    new Map(list),
  ]);
  const interner = new Interner(false);
  expect(interner.id(one)).toBe(interner.id(other));
  expect(compareValues(one, other)).toBe(0);
});

it.each([Uint8Array.of(1), Buffer.of(1)])('`clonePlain` copies %o instead of sharing it', (bytes) => {
  const copy = clonePlain({ list: [bytes], set: new Set([bytes]), map: new Map([[bytes, bytes]]) });
  const copies = [...copy.list, ...copy.set, ...copy.map.keys(), ...copy.map.values()];
  expect(copies).toStrictEqual([bytes, bytes, bytes, bytes]);
  for (const one of copies) one.fill(9);
  expect(bytes[0]).toBe(1);
});

it('an ordered network keeps FIFO order per link, and delivers only the head of each link', () => {
  const networks = new Networks({ ordered: true }, (envelope) => envelope % 3);
  const sent = Array.from({ length: 70 }, (_, at) => 70 - at);
  const network = sent.reduce((all, envelope) => networks.with(all, envelope), networks.empty());
  expect([...networks.envelopes(network)]).toEqual(sent.toSorted((a, b) => (a % 3) - (b % 3)));
  expect(networks.deliverable(network)).toEqual([69, 70, 68]);
});
