import { describe, expect, it } from 'vitest';
import { RangeIndex } from '../../../../src/services/coordination/embedded/range-index.ts';
import type { KeyRange } from '../../../../src/services/coordination/embedded/read.ts';

describe('RangeIndex.matchChanges', () => {
  function share(ranges: readonly KeyRange[]) {
    const index = new RangeIndex<KeyRange>();
    for (const range of ranges) index.add(range);
    const shares = index.matchChanges([['ab'], ['c'], ['a'], ['b']] as const);
    return ranges.map((range) => shares.get(range));
  }

  it('returns the changes within each range, in their original order', () => {
    const bounds = ['a b', 'a a\0', 'a d', 'b d', 'b', 'a', 'd e', 'ab ab\0', 'd'].map((text) => text.split(' '));
    const lists = share(bounds.map(([from, to]) => ({ from: from!, ...(to !== undefined && { to }) })));
    const all = 'ab,c,a,b';
    expect(lists.map((list) => list?.join())).toEqual([
      'ab,a',
      'a',
      all,
      'c,b',
      'c,b',
      all,
      undefined,
      'ab',
      undefined,
    ]);
  });

  it('shares one list between equal ranges, so a large revision is not copied for each watch', () => {
    const [first, , last] = share(['b', 'a\0', 'b'].map((to) => ({ from: 'a', to })));
    expect([first?.join(), last === first]).toEqual(['ab,a', true]);
  });
});
