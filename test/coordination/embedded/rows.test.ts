import { describe, expect, it } from 'vitest';
import { afterPrefix, collections, type Row } from '../../../src/coordination/embedded/rows.js';
import { ChangeLog } from '../../../src/state/change-log.js';
import { orderedMap } from '../../../src/state/index.js';

describe('the rows of an embedded store', () => {
  /** What a collection has after it was given a row with this value, or the code of its error. */
  function kept({ create }: typeof collections.rows, value: unknown): unknown {
    const changes = new ChangeLog();
    const rows = create(changes);
    changes.begin();
    try {
      rows.set('key', [value, 2, 3, 4, ''] as unknown as Row);
      return rows.get('key');
    } catch (error) {
      return (error as { code: string }).code;
    }
  }

  it.each([
    ['a binary text', 'a\x00\xFF'],
    ['a text with half a surrogate pair', 'a\uD800'],
    ['a list with -0', [-0]],
    ['nothing', undefined],
  ])('hold %s as an ordered map does, which older members use', (_, value) => {
    expect(kept(collections.rows, value)).toEqual(kept(orderedMap<string, Row>(), value));
  });
});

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
