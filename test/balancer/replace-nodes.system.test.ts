import { describe, expect, it } from 'vitest';
import { replaceNodes } from 'quorate/balancer';
import { limitedTargets } from './replace-nodes-fixtures.ts';

describe.each(Object.entries(limitedTargets))('replaceNodes on %s with a node limit', (_, makeOne) => {
  it('accepts a list that fits, even if the old and new nodes together would not', () => {
    for (const count of [3, 5]) {
      const target = makeOne(['a1', 'a2', 'a3', 'a4', 'a5'].slice(0, count));
      const others = target.nodes.slice(0, -count);
      const next = ['b1', 'b2', 'b3', 'b4', 'b5'].slice(0, count);
      replaceNodes(target, [...others, ...next]);
      expect([...target.nodes].sort()).toEqual([...others, ...next].sort());
    }
  });
});
