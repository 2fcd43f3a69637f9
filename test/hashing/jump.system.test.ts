import { describe, expect, it } from 'vitest';
import { JumpHash } from 'quorate/hashing';
import { movedKeys, names } from './moved-keys.ts';

describe('JumpHash', () => {
  it('moves few keys when the last node is removed, but most keys when the first node is removed', () => {
    const ten = new JumpHash(names(10));
    expect(movedKeys(ten, new JumpHash(names(9)))).toMatchObject({ extra: 0 });
    const withoutFirst = movedKeys(ten, new JumpHash(names(10).slice(1)));
    expect(withoutFirst.needed + withoutFirst.extra).toBeGreaterThan(0.8);
  });

  it('`getN` still returns every node when rehashing the key misses some nodes', () => {
    // 176 attempts miss each of the 40 nodes with probability e^-4.4, so about half of the keys miss a node.
    const hash = new JumpHash(names(40));
    for (let i = 0; i < 300; i++) {
      const preferred = hash.getN(`key-${i}`, 40);
      expect(new Set(preferred).size).toBe(40);
      expect(hash.getN(`key-${i}`, 39)).toEqual(preferred.slice(0, 39));
    }
  });
});
