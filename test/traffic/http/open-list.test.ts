import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { OpenList } from '../../../src/traffic/http/node/open-list.ts';

it('an OpenList behaves like a Set under random adds and deletes', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(5), fc.boolean()), { size: 'medium' }), (steps) => {
      const items = Array.from({ length: 6 }, (_, id) => ({ id, index: 0 }));
      const [list, set] = [new OpenList<(typeof items)[number]>(), new Set<object>()];
      for (const [id, adds] of steps) {
        const item = items[id]!;
        if (adds && !set.has(item)) {
          list.add(item);
          set.add(item);
        } else expect(list.delete(item)).toBe(set.delete(item));
      }
      expect([list.size, new Set(list.all())]).toEqual([set.size, set]);
    }),
  );
});
