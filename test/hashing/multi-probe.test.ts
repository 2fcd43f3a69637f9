import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hashKey32, MultiProbe } from 'quorate/hashing';
import { derive32 } from '../../src/hashing/mix.ts';
import { budget } from '../support/budget.ts';
import { consistentHashSuite } from './consistent-hash-suite.ts';
import { movedKeys, names } from './moved-keys.ts';

consistentHashSuite('MultiProbe', {
  make: (nodes) => new MultiProbe(nodes),
  withHash: (nodes, hash) => new MultiProbe(nodes, { hash }),
  historyFree: true,
  minimal: true,
  weights: false,
  peakOfTen: 1.4,
});

/** The reference implementation: sorts nodes by their distance from the nearest probe, by brute force. */
function naive(nodes: readonly string[], key: string, probes: number): string[] {
  const at = Array.from({ length: probes }, (_, probe) => derive32(hashKey32(key), probe));
  const distance = (node: string): number => Math.min(...at.map((p) => (hashKey32(node) - p + 2 ** 32) % 2 ** 32));
  return [...nodes].sort().sort((a, b) => distance(a) - distance(b));
}

describe('multi-probe hashing', () => {
  it('ranks nodes by their distance from the nearest probe', async () => {
    const nodes = fc.uniqueArray(fc.string({ minLength: 1 }), { minLength: 1, maxLength: 12 });
    await fc.assert(
      fc.property(nodes, fc.string(), fc.integer({ min: 1, max: 30 }), (list, key, probes) => {
        const hash = new MultiProbe(list, { probes });
        expect(hash.getN(key, list.length)).toEqual(naive(list, key, probes));
        expect(hash.get(key)).toBe(naive(list, key, probes)[0]);
      }),
      { numRuns: budget(60, 500) },
    );
  });

  it('promotes the second-choice node when the first choice is removed', () => {
    const hash = new MultiProbe(names(20));
    for (let i = 0; i < budget(20, 200); i++) {
      const [first, ...others] = hash.getN(`key-${i}`, 20);
      expect(new MultiProbe(names(20).filter((node) => node !== first)).getN(`key-${i}`, 20)).toEqual(others);
    }
    expect(movedKeys(hash, new MultiProbe(names(19))).extra).toBe(0);
  });

  it('breaks distance ties by node name', () => {
    const hash = new MultiProbe(['c', 'b', 'a'], { hash: () => 7 });
    expect([hash.get('key'), hash.getN('key', 3)]).toEqual(['a', ['a', 'b', 'c']]);
    const [one, other] = [derive32(1, 0) + 5, derive32(1, 1) + 5];
    const points: Record<string, number> = { key: 1, b: one >>> 0, a: other >>> 0 };
    expect(new MultiProbe(['b', 'a'], { hash: (key) => points[key as string]! }).get('key')).toBe('a');
    expect(new MultiProbe(['b', 'c'], { hash: (key) => points[key === 'c' ? 'a' : (key as string)]! }).get('key')).toBe(
      'b',
    );
  });

  it('balances load more evenly with more probes', () => {
    const peak = (probes: number): number => {
      const hash = new MultiProbe(names(100), { probes });
      const counts = new Map<string, number>();
      for (let i = 0; i < 50_000; i++) {
        const node = hash.get(`key-${i}`)!;
        counts.set(node, (counts.get(node) ?? 0) + 1);
      }
      return Math.max(...counts.values()) / 500;
    };
    expect(peak(1)).toBeGreaterThan(2);
    expect(peak(21)).toBeLessThan(1.3);
  });

  it('rejects weights and a probe count of 0', () => {
    expect(() => new MultiProbe([['a', 2]])).toThrow('weight of a is 2; it must be 1, since MultiProbe has no weights');
    expect(() => new MultiProbe([], { probes: 0 })).toThrow('probes is 0; it must be a whole number from 1 to 1024');
  });
});
