import { describe, expect, it } from 'vitest';
import { JumpHash } from 'quorate/hashing';
import { moved, names } from './moved.js';

describe('JumpHash', () => {
  it('moves the least when the node that comes or goes sorts last, and most keys otherwise', () => {
    const ten = new JumpHash(names(10));
    expect(moved(ten, new JumpHash(names(9)))).toMatchObject({ extra: 0 });
    const withoutFirst = moved(ten, new JumpHash(names(10).slice(1)));
    expect(withoutFirst.needed + withoutFirst.extra).toBeGreaterThan(0.8);
  });

  it('completes preferences in order of name when hashes derived from a key do not find them', () => {
    // 176 attempts miss each of the 40 with probability e^-4.4: for half of the keys one of them.
    const hash = new JumpHash(names(40));
    for (let i = 0; i < 300; i++) {
      const preferred = hash.getN(`key-${i}`, 40);
      expect(new Set(preferred).size).toBe(40);
      expect(hash.getN(`key-${i}`, 39)).toEqual(preferred.slice(0, 39));
    }
  });
});
