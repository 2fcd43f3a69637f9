import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Balancer, Nodes } from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { longEvents, sequence, tally, thousand, thousandTotal } from './active-nodes.ts';
import { play } from './balancer-suite.ts';

/** The guarantees of a weighted round robin strategy. */
export interface RotationTraits {
  make(nodes?: Nodes): Balancer;
  /** The weights of a, b and c, and the expected picks of one round. */
  readonly rounds: readonly (readonly [weights: readonly number[], round: string])[];
  /**
   * The maximum drift in picks / weight between two permanent nodes, as a multiple of the sum of their 1 / weight.
   * Omitted if the strategy gives no such guarantee.
   */
  readonly apart?: number;
}

/** The tests that every weighted round robin must pass. */
export function rotationSuite(name: string, { make, rounds, apart }: RotationTraits): void {
  describe(`${name}: common weighted round robin behaviour`, () => {
    it.each(rounds)('repeats the expected sequence for the weights %j', (weights, round) => {
      const balancer = make(weights.map((weight, i) => ['abc'[i]!, weight]));
      expect(sequence(balancer, 3 * round.length)).toBe(round.repeat(3));
    });

    it('reuses the same lease object instead of allocating', () => {
      const balancer = make(['a']);
      expect(balancer.pick()).toBe(balancer.pick());
    });

    it('picks each of 1,000 nodes exactly `weight` times per round', () => {
      const balancer = make(thousand);
      expect(tally(balancer, thousandTotal)).toEqual(new Map(thousand));
      expect(tally(balancer, thousandTotal)).toEqual(new Map(thousand));
    });

    if (apart !== undefined)
      it('stays fair between two nodes while other nodes are added and removed', async () => {
        const weight = fc.integer({ min: 1, max: 5 });
        await fc.assert(
          fc.property(longEvents, weight, weight, (list, y, z) => {
            const got = { y: 0, z: 0 };
            const nodes: Nodes = [
              ['y', y],
              ['z', z],
            ];
            for (const node of play(make(nodes), list, () => undefined)) {
              if (node === 'y' || node === 'z') got[node]++;
              expect(Math.abs(got.y / y - got.z / z)).toBeLessThanOrEqual(apart / y + apart / z);
            }
          }),
          { numRuns: budget(15, 40) },
        );
      });
  });
}
