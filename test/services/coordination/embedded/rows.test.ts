import { describe, expect, it } from 'vitest';
import { afterPrefix } from '../../../../src/services/coordination/embedded/rows.ts';

describe('afterPrefix', () => {
  it.each([
    ['a/', 'a0'],
    ['a\xFF\xFF', 'b'],
    ['\xFFa', '\xFFb'],
    ['\xFF', undefined],
    ['', undefined],
  ])('maps the prefix %j to the exclusive upper bound %j', (prefix, after) => {
    expect(afterPrefix(prefix)).toBe(after);
  });
});
