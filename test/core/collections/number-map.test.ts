import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { NumberMap } from '../../../src/core/collections/number-map.ts';

it('NumberMap matches a Map under random sets and deletes', async () => {
  const key = fc.oneof(
    fc.nat(40),
    fc.nat(5).map((i) => 16 * i),
    fc.maxSafeNat(),
  ); // some keys collide
  const step = fc.record({ key, isDeleted: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const [numbered, plain] = [new NumberMap<object>(), new Map<number, object>()];
      for (const { key: changed, isDeleted } of steps) {
        const value = {};
        if (isDeleted) expect(numbered.delete(changed)).toBe(plain.delete(changed));
        else for (const map of [numbered, plain]) map.set(changed, value);
        for (const { key: any } of steps) expect(numbered.get(any) === plain.get(any)).toBe(true);
      }
      const sorted = [...plain].sort(([a], [b]) => a - b).map(([, value]) => value);
      expect(numbered.size).toBe(plain.size);
      expect(numbered.values().every((value, i) => value === sorted[i])).toBe(true);
      expect(numbered.values()).toHaveLength(sorted.length);
    }),
  );
});
