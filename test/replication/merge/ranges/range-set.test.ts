import { expect, it } from 'vitest';
import { RangeSet } from '../../../../src/replication/merge/ranges/range-set.ts';

it.each([1, 7, 600])(
  'a multi-page `RangeSet` splits and sums ranges correctly (keys inserted with stride %i)',
  (step) => {
    const keyOf = (number: number) => `k${1000 + number}x`;
    const all = Array.from({ length: 601 }, (_, at) => keyOf((at * step) % 601));
    const set = new RangeSet();
    for (const key of all) set.set(key, 'v1');
    const check = (keys: string[], version: string) => {
      const fresh = new RangeSet();
      for (const key of keys) fresh.set(key, version);
      expect([set.size, set.delete('k1300')]).toEqual([keys.length, false]);
      let from = keyOf(3);
      const listed: string[] = [];
      for (const { to, ...sum } of set.parts(from, keyOf(590), 7)) {
        expect(sum).toEqual(fresh.sum(from, to));
        for (const { key } of set.entries(from, to)) listed.push(key);
        from = to ?? '';
      }
      expect(listed.join()).toBe(
        keys
          .filter((key) => key >= keyOf(3) && key < keyOf(590))
          .sort()
          .join(),
      );
    };
    check(all, 'v1');
    const left = all.filter((key) => key < keyOf(200) || key > keyOf(520) || !set.delete(key));
    for (const key of left) set.set(key, 'v2');
    check(left, 'v2');
  },
);

it.each([0, 1, 2])('a three-page `RangeSet` keeps its other keys after every key on page %i is deleted', (page) => {
  const keys = Array.from({ length: 3 * 256 }, (_, at) => `k${1000 + at}`);
  const set = new RangeSet();
  for (const key of keys) set.set(key, 'v1');
  for (const key of keys.splice(page * 256, 256)) set.delete(key);
  expect(keys.filter((key) => !set.delete(key))).toEqual([]);
});

it('a `RangeSet` keeps its sum and entries when deletions merge its pages', () => {
  const [shrunk, small] = [new RangeSet(), new RangeSet()];
  const keys = Array.from({ length: 1000 }, (_, i) => String(1000 + i));
  for (const key of keys) shrunk.set(key, 'v');
  for (const [i, key] of keys.entries()) void (i % 10 === 0 ? small.set(key, 'v') : shrunk.delete(key));
  expect([shrunk.sum('', null), [...shrunk.entries('', null)]]).toEqual([
    small.sum('', null),
    [...small.entries('', null)],
  ]);
});
