import { expect, it } from 'vitest';
import { SortedKeys } from '../../../src/replication/state/collections/sorted-keys.ts';

it.each(['', 'sixsix'])(
  'finds keys with non-ASCII characters after the infix "%s", under inserts and removals',
  (middle) => {
    const letters = ['', '\0', 'a', '\xfe', '\xff', '\u0100', '\u4e00'];
    const all = [...new Set(letters.flatMap((a) => letters.map((b) => `pre${middle}${a}${b}`))), 'prez'].sort();
    const sorted = new SortedKeys([...all]);
    const sought = ['', 'pr', ...all, 'prf', 'zz', ...all.map((key) => `${key}b`)];
    const check = () =>
      expect(sought.map((key) => sorted.lowerBound(key))).toEqual(
        sought.map((key) => sorted.keys.filter((other) => other < key).length),
      );
    for (const key of ['preb', 'zebra', 'alpha']) {
      check();
      sorted.removeKey(7);
      check();
      sorted.insertKey(sorted.lowerBound(key), key);
    }
    check();
  },
);
