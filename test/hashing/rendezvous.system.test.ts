import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RendezvousHash } from 'quorate/hashing';
import { minusLog, toUnitInterval } from '../../src/hashing/rendezvous.ts';
import { budget } from '../support/budget.ts';
import { movedKeys, names } from './moved-keys.ts';
import { bits, edges } from './rendezvous-fixtures.ts';

describe('rendezvous hashing', () => {
  it('moves keys only to a node whose weight increases, in proportion to the increase', () => {
    const before = new RendezvousHash(names(10));
    const after = new RendezvousHash(names(10));
    after.add('node-0003', 2);
    let won = 0;
    for (let i = 0; i < 20_000; i++) {
      const [from, to] = [before.get(`key-${i}`), after.get(`key-${i}`)];
      if (from === to) continue;
      expect(to).toBe('node-0003');
      won++;
    }
    expect(won / 20_000).toBeCloseTo(2 / 11 - 1 / 10, 2);
    expect(movedKeys(before, new RendezvousHash(names(9))).extra).toBe(0);
  });
});

describe('minusLog', () => {
  it('decreases strictly, and is never below 1 - u', async () => {
    const check = (b: number): void => {
      expect(minusLog(b)).toBeGreaterThanOrEqual(1 - toUnitInterval(b));
      if (b > 0) expect(minusLog(b)).toBeLessThan(minusLog(b - 1));
    };
    edges.forEach(check);
    await fc.assert(fc.property(bits, check), { numRuns: budget(300, 5000) });
    for (let b = 2 ** 32 - 5000; b < 2 ** 32; b++) check(b); // where both margins are smallest
  });
});
