import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LinkedMap } from '../../../src/core/collections/linked-map.ts';

it('LinkedMap behaves like a Map in which `set` and `use` move the entry to the end', async () => {
  const key = fc.nat(9);
  const step = fc.oneof(fc.record({ set: key }), fc.record({ use: key }), fc.record({ delete: key }));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 100 }), (steps) => {
      const [linked, plain] = [new LinkedMap<number, string>(), new Map<number, string>()];
      steps.forEach((taken, i) => {
        if ('delete' in taken) return expect(linked.delete(taken.delete)).toBe(plain.delete(taken.delete));
        if ('use' in taken) {
          const value = plain.get(taken.use);
          if (plain.delete(taken.use)) plain.set(taken.use, value!);
          return expect(linked.use(taken.use)).toBe(value);
        }
        plain.delete(taken.set);
        for (const map of [linked, plain]) map.set(taken.set, `value ${i}`);
      });
      const values = [...plain.values()];
      expect([...linked.values()]).toEqual(values);
      expect([linked.size, linked.first, linked.last]).toEqual([plain.size, values[0], values.at(-1)]);
      for (let i = 0; i < 10; i++) expect([linked.get(i), linked.has(i)]).toEqual([plain.get(i), plain.has(i)]);
    }),
  );
});

it('LinkedMap yields each remaining value once when entries are deleted during iteration', () => {
  const map = new LinkedMap<number, number>();
  for (let i = 0; i < 6; i++) map.set(i, i);
  const seen: number[] = [];
  for (const value of map.values()) {
    seen.push(value);
    if (value === 1) for (const gone of [0, 1, 2, 3]) map.delete(gone);
  }
  expect(seen).toEqual([0, 1, 4, 5]);
});
