import { describe, expect, it } from 'vitest';
import { gather, readRepair } from '../../src/entries/quorum.ts';
import { checkLinearizability, registerModel } from '../../src/entries/testing.ts';
import { budget, seedsFor } from '../support/budget.ts';
import { compare, recordHistory, type Reader } from './read-repair-fixtures.ts';

/** A quorum read without the write-back phase. */
const plain: Reader = async ({ clock, read }, { read: system }) => {
  const { yes } = await gather(read, system, { clock, timeoutMs: 1000, hedgeAfterMs: 40, stopRest: true });
  return [...yes.values()].sort(compare).at(-1)!;
};

const repairing: Reader = async (cluster, systems) => {
  const { clock, read, write } = cluster;
  return (await readRepair({ clock, systems, read, write, compare, timeoutMs: 1000, hedgeAfterMs: 40 })).value;
};

describe('a register that is read with readRepair', () => {
  it('produces a linearizable history', async () => {
    const seeds = seedsFor(4, 150);
    let reads = 0;
    for (const seed of seeds) {
      const operations = await recordHistory(seed, repairing);
      const result = checkLinearizability(operations, registerModel('none'));
      expect(result.verdict, `seed ${seed}`).toBe('ok');
      reads += operations.filter(({ input, outcome }) => input.op === 'read' && outcome === 'ok').length;
    }

    expect(reads).toBeGreaterThan(0.9 * 18 * seeds.length);
  });

  it('loses linearizability without the write-back, because a later read can be older', async () => {
    let violations = 0;
    for (let seed = 0; seed < budget(12, 150); seed++) {
      const operations = await recordHistory(seed, plain);
      const result = checkLinearizability(operations, registerModel('none'));
      if (result.verdict !== 'violation') continue;
      violations++;
      const culprit = operations[result.culprit]!;
      expect(culprit.input.op).toBe('read');
    }

    expect(violations).toBeGreaterThan(budget(0, 10));
  });
});
