import { describe, expect, it } from 'vitest';
import { RangeIndex } from '../../../../src/services/coordination/embedded/range-index.js';
import type { KeyRange } from '../../../../src/services/coordination/embedded/read.js';

describe('the changes that an index of ranges shares out', () => {
  function share(ranges: readonly KeyRange[]) {
    const index = new RangeIndex<KeyRange>();
    for (const range of ranges) index.add(range);
    const shares = index.matchChanges([['ab'], ['c'], ['a'], ['b']] as const);
    return ranges.map((range) => shares.get(range));
  }

  it('are those of each range, in their order', () => {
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

  it('are one list for equal ranges, so that many watches of a prefix do not multiply a large revision', () => {
    const [first, , last] = share(['b', 'a\0', 'b'].map((to) => ({ from: 'a', to })));
    expect([first?.join(), last === first]).toEqual(['ab,a', true]);
  });
});
