import { describe, expect, it } from 'vitest';
import { minimizeCost, type Column } from '../../../src/quorum/analysis/linear-program.ts';

const column = (cost: number, ...coefficients: [number, number][]): Column => ({ cost, coefficients, atMost: 1 });

describe('minimizeCost', () => {
  it('finds the cheapest values that sum to 1 within the constraints', async () => {
    // Two variables; the cheaper variable is limited to a quarter.
    const columns = [column(1, [0, 1], [1, 4]), column(3, [0, 1])];
    const values = await minimizeCost(columns, [{ equal: 1 }, { max: 1 }]);
    expect(values![0]).toBeCloseTo(0.25, 6);
    expect(values![1]).toBeCloseTo(0.75, 6);
  });

  it('returns null when the constraints are infeasible', async () => {
    expect(await minimizeCost([column(1, [0, 1], [1, 4])], [{ equal: 1 }, { max: 1 }])).toBeNull();
  });

  it('rejects values that rounding has pushed over a constraint', async () => {
    // The solver rounds the first value up from 0.000000666…, which exceeds the constraint by at least 5e-5.
    const columns = [column(1, [0, 1], [1, 1.5e6]), column(4, [0, 1])];
    await expect(minimizeCost(columns, [{ equal: 1 }, { max: 1 }])).rejects.toMatchObject({
      code: 'quorums-too-complex',
    });
  });

  it('does not loosen a constraint because another one has large terms', async () => {
    // The first value is rounded up as above. The third column shares no row with it.
    const columns = [column(1, [0, 1], [1, 1.5e6]), column(4, [0, 1]), column(0, [2, 1], [3, 1e6])];
    await expect(minimizeCost(columns, [{ equal: 1 }, { max: 1 }, { equal: 1 }, { max: 2e6 }])).rejects.toMatchObject({
      code: 'quorums-too-complex',
    });
  });

  it('solves a program with zero cost', async () => {
    expect(await minimizeCost([column(0, [0, 1])], [{ equal: 1 }])).toEqual([1]);
  });
});
