import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hashKey32, RendezvousHash } from 'quorate/hashing';
import { mix32 } from '../../src/hashing/mix.ts';
import { minusLog } from '../../src/hashing/rendezvous.ts';
import { budget } from '../support/budget.ts';
import { consistentHashSuite } from './consistent-hash-suite.ts';
import { names } from './moved-keys.ts';
import { bits } from './rendezvous-fixtures.ts';

consistentHashSuite('RendezvousHash', {
  make: (nodes) => new RendezvousHash(nodes),
  withHash: (nodes, hash) => new RendezvousHash(nodes, { hash }),
  historyFree: true,
  minimal: true,
  weights: true,
  peakOfTen: 1.03,
});

/** The reference implementation: sorts nodes by the score -w / ln u, using `Math.log`. */
function naive(nodes: readonly (readonly [string, number])[], key: string): string[] {
  const score = ([name, weight]: readonly [string, number]): number => {
    const bits = mix32((hashKey32(key) ^ hashKey32(name, 0)) + hashKey32(name, 1));
    return -weight / Math.log((bits + 0.5) / 2 ** 32);
  };
  const scored = nodes.map((node) => ({ name: node[0], score: score(node) }));
  return scored.sort((a, b) => b.score - a.score).map(({ name }) => name);
}

describe('rendezvous hashing', () => {
  it('ranks nodes by score, with equal or unequal weights', async () => {
    const weight = fc.constantFrom(1, 1, 1, 2, 0.5, 1e-6, 1e6);
    const node = fc.tuple(fc.string({ minLength: 1 }), weight);
    const nodes = fc.uniqueArray(node, { selector: ([name]) => name, minLength: 1, maxLength: 12 });
    await fc.assert(
      fc.property(nodes, fc.string(), (weighted, key) => {
        const hash = new RendezvousHash(weighted);
        const expected = naive(weighted, key);
        expect(hash.getN(key, weighted.length)).toEqual(expected);
        expect(hash.get(key)).toBe(expected[0]);
        const equal = weighted.map(([name]) => [name, 3] as const);
        expect(new RendezvousHash(equal).getN(key, weighted.length)).toEqual(naive(equal, key));
      }),
      { numRuns: budget(100, 500) },
    );
  });

  it('promotes the second-choice node when the first choice is removed', () => {
    const hash = new RendezvousHash(names(20));
    for (let i = 0; i < 200; i++) {
      const [first, ...others] = hash.getN(`key-${i}`, 20);
      const without = new RendezvousHash(names(20).filter((node) => node !== first));
      expect(without.getN(`key-${i}`, 20)).toEqual(others);
    }
  });

  it('breaks ties by node name', () => {
    const same = new RendezvousHash(['b', 'a', 'c'], { hash: () => 7 });
    expect([same.get('key'), same.getN('key', 3)]).toEqual(['a', ['a', 'b', 'c']]);
    const light = new RendezvousHash(
      [
        ['b', Number.MIN_VALUE],
        ['a', Number.MIN_VALUE],
        ['c', 2 * Number.MIN_VALUE],
      ],
      { hash: (key) => (typeof key === 'string' ? key.length : 0) },
    );
    expect(light.get('key')).toBe(light.getN('key', 3)[0]); // all costs are infinite
  });

  it('distinguishes nodes whose first hashes collide', () => {
    // With seed 0, all names collide: only the second hash distinguishes them.
    const hash = new RendezvousHash(['a', 'b'], {
      hash: (key, seed = 0) => (seed === 0 && key.length === 1 ? 5 : hashKey32(key, seed)),
    });
    const found = new Set(Array.from({ length: 100 }, (_, i) => hash.get(`key-${i}`)));
    expect(found.size).toBe(2);
  });
});

describe('minusLog', () => {
  it('matches `Math.log` to 15 digits', async () => {
    await fc.assert(
      fc.property(bits, (b) => {
        // Near u = 1, use `log1p` to avoid cancellation.
        const expected = b > 2 ** 31 ? -Math.log1p(-(2 ** 32 - b - 0.5) / 2 ** 32) : -Math.log((b + 0.5) / 2 ** 32);
        expect(Math.abs(minusLog(b) / expected - 1)).toBeLessThan(1e-15);
      }),
      { numRuns: budget(500, 20_000) },
    );
  });

  it('returns bit-identical results on every platform', () => {
    const view = new DataView(new ArrayBuffer(8));
    let digest = 0;
    for (let i = 0; i < 100_000; i++) {
      view.setFloat64(0, minusLog(mix32(i)));
      digest = mix32(mix32(digest ^ view.getUint32(0)) ^ view.getUint32(4));
    }
    expect(digest).toBe(735_344_310);
  });
});
