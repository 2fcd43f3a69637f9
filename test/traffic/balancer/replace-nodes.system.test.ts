import { describe, expect, it } from 'vitest';
import { replaceNodes } from 'quorate/balancer';
import { limited } from './replace-nodes-fixtures.js';

describe.each(Object.entries(limited))('A list for %s, which has room for it', (_, makeOne) => {
  it('is taken though there is none for the old nodes beside the new ones', () => {
    for (const count of [3, 5]) {
      const target = makeOne(['a1', 'a2', 'a3', 'a4', 'a5'].slice(0, count));
      const others = target.nodes.slice(0, -count);
      const next = ['b1', 'b2', 'b3', 'b4', 'b5'].slice(0, count);
      replaceNodes(target, [...others, ...next]);
      expect([...target.nodes].sort()).toEqual([...others, ...next].sort());
    }
  });
});
