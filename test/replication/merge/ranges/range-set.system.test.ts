import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { InvalidOptionError, seededRandom } from 'quorate/core';
import { RangeSet } from 'quorate/merge/ranges';
import { budget } from '../../../support/budget.ts';

/** Reference implementation: recomputes the sum of a range from scratch. Also checks the keys that `set` lists. */
function naiveSum(set: RangeSet, versions: ReadonlyMap<string, string>, from: string, to: string | null): unknown {
  const fresh = new RangeSet();
  const keys = [...versions.keys()].filter((key) => key >= from && (to === null || key < to)).sort();
  for (const key of keys) fresh.set(key, versions.get(key)!);
  expect(Array.from(set.entries(from, to), ({ key }) => key)).toEqual(keys);
  let [high, low] = [0, 0];
  for (const entry of fresh.entries('', null)) [high, low] = [(high + entry.high) >>> 0, (low + entry.low) >>> 0];
  return { count: keys.length, high, low };
}

describe('RangeSet', () => {
  it('keeps range sums correct under random inserts and deletes', () => {
    const random = seededRandom(7);
    const draw = (): string => String(Math.floor(random() * 3000));
    const [set, versions] = [new RangeSet(), new Map<string, string>()];
    const steps = budget(4000, 100_000);
    for (let i = 0; i < steps; i++) {
      const key = draw();
      if (random() < (i < steps / 2 ? 0.2 : 0.8)) expect(set.delete(key)).toBe(versions.delete(key));
      else {
        const version = String(i % 5);
        set.set(key, version);
        versions.set(key, version);
      }
      if (i % 400 !== 0) continue;
      const [from, to] = [draw(), draw()].sort() as [string, string];
      for (const end of [to, null]) expect(set.sum(from, end)).toEqual(naiveSum(set, versions, from, end));
      expect(set.size).toBe(versions.size);
    }
  });

  it('splits a range into nearly equal parts with short boundary keys', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 2000 }), fc.integer({ min: 1, max: 20 }), (size, count) => {
        const set = new RangeSet();
        for (let i = 0; i < size; i++) set.set(`key ${String(i).padStart(5, '0')} of many`, '');
        const parts = Array.from(set.parts('', null, count));
        expect(parts).toHaveLength(Math.min(size, count));
        let from = '';
        for (const { to, ...sum } of parts) {
          expect(set.sum(from, to)).toEqual(sum);
          expect(Math.abs(sum.count - size / parts.length)).toBeLessThanOrEqual(1);
          expect((to ?? '').length).toBeLessThanOrEqual('key 00000'.length);
          from = to ?? '';
        }
      }),
      { numRuns: 50 },
    );
  });

  it('refuses keys that are too long', () => {
    const set = new RangeSet();
    set.set('k'.repeat(512), '');
    for (const key of ['k'.repeat(513), 7 as never]) expect(() => set.set(key, '')).toThrow(InvalidOptionError);
    expect(set.size).toBe(1);
  });
});
