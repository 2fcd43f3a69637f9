import { describe, expect, it } from 'vitest';
import { afterPrefix } from '../../../../src/services/coordination/embedded/rows.js';

describe('the first key behind all with a prefix', () => {
  it.each([
    ['a/', 'a0'],
    ['a\xFF\xFF', 'b'],
    ['\xFFa', '\xFFb'],
    ['\xFF', undefined],
    ['', undefined],
  ])('of %j is %j', (prefix, after) => {
    expect(afterPrefix(prefix)).toBe(after);
  });
});
