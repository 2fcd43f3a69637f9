import * as fc from 'fast-check';
import type { Key } from '../../../src/entries/core.ts';
import { isBefore } from '../../../src/replication/state/collections/keys.ts';
import { SortedKeys } from '../../../src/replication/state/collections/sorted-keys.ts';
import { describe, expect, it } from 'vitest';

/** A small alphabet, so that strings share prefixes. It includes NUL, and code units on both sides of 0xff. */
const unit = fc.constantFrom('\0', 'a', '\xfe', '\xff', '\u0100', '\uffff');
const text = fc.string({ unit, maxLength: 9 });

const ascending = (keys: Iterable<Key>): Key[] => [...new Set(keys)].sort((a, b) => (isBefore(a, b) ? -1 : 1));
const indexAmong = (keys: readonly Key[], key: Key): number => keys.filter((one) => isBefore(one, key)).length;

describe('SortedKeys', () => {
  it.each<[string, fc.Arbitrary<Key>]>([
    ['arbitrary strings', text],
    ['strings with a common prefix', text.map((rest) => `aa\u0100${rest}`)],
    ['strings that differ late', fc.tuple(unit, text).map(([first, rest]) => `${first}aaaaaaa${rest}`)],
    ['strings and numbers', fc.oneof(text, fc.integer({ min: -50, max: 50 }))],
  ])('finds the same index as a linear scan among %s, under inserts and removals', async (_, key) => {
    const initialKeys = fc.uniqueArray(key, { minLength: 40, maxLength: 80 });
    const steps = fc.array(fc.tuple(fc.oneof(key, key, key, text, fc.nat(9)), fc.boolean()), { minLength: 60 });
    const property = fc.property(initialKeys, steps, (first, steps) => {
      const keys = new SortedKeys(ascending(first));
      for (const [one, changes] of steps) {
        const at = keys.lowerBound(one);
        expect(at).toBe(indexAmong(keys.keys, one));
        if (changes && keys.keys[at] !== one) keys.insertKey(at, one);
        else if (at % 2 === 0 && at < keys.keys.length) keys.removeKey(at);
      }
    });
    await fc.assert(property);
  });

  it('finds present and absent keys with shared prefixes, looked up in order and in reverse', () => {
    const all = ascending(Array.from({ length: 200 }, (_, i) => `${i % 4}aaaaaaa${i}`));
    const keys = new SortedKeys(all.filter((_, at) => at % 3 > 0));
    for (const one of [...all, ...all.toReversed()]) expect(keys.lowerBound(one)).toBe(indexAmong(keys.keys, one));
  });
});
