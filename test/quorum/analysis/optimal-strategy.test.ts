import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  and,
  choose,
  grid,
  hierarchical,
  majority,
  or,
  readWrite,
  type QuorumSystem,
} from '../../../src/entries/quorum.ts';
import {
  capacity,
  load,
  NoStrategyError,
  optimalStrategy,
  type MembersFigures,
  type OptimalStrategyOptions,
  type StrategyLimits,
} from '../../../src/entries/quorum/analysis.ts';
import { budget } from '../../support/budget.ts';
import { latencyMs, resilientQuorums } from './naive.ts';
import { anyPair, letters, lowerBound, expectNear } from './optimal-strategy-fixtures.ts';

const expectNearRatio = (found: number, expected: number): void => expectNear(found / expected, 1);
const rows = readWrite({ read: or(and('a', 'b', 'c'), and('d', 'e', 'f')) });

/** Members a, c and e have twice the capacity of b, d and f. Latencies range from 1 to 6 s. */
function sixMembers(read: number, write: number): MembersFigures {
  const figures = (i: number): MembersFigures[string] => {
    const factor = i % 2 === 0 ? 1 : 0.5;
    return { capacity: { read: read * factor, write: write * factor }, latencyMs: 1000 * (i + 1) };
  };
  return Object.fromEntries([...'abcdef'].map((id, i) => [id, figures(i)]));
}

describe('published results for the grid with rows abc and def', () => {
  it('the load is 3/8 and the capacity 8/3 at a read fraction of 1/4', async () => {
    expectNear(await load({ system: rows, readFraction: 0.25 }), 3 / 8);
    expectNear(await capacity({ system: rows, readFraction: 0.25 }), 8 / 3);
    const strategy = await optimalStrategy({ system: rows, readFraction: 0.25 });
    expectNear(strategy.load(0), 1 / 3);
    expectNear(strategy.load(0.5), 5 / 12);
    expectNear(strategy.load(1), 1 / 2);
  });

  it('the load is 97/240 when read fractions of 0.1 and 0.75 are equally likely', async () => {
    const readFraction = [
      [0.1, 1],
      [0.75, 1],
    ] as const;
    expectNear(await load({ system: rows, readFraction }), 97 / 240);
  });

  it('the load is 0.00075 and the capacity 1333.33 with member capacities of 1000 and 500', async () => {
    const options = { system: rows, readFraction: 0.75, members: sixMembers(1000, 1000) };
    expectNearRatio(await load(options), 0.00075);
    expectNearRatio(await capacity(options), 4000 / 3);
  });

  const members = sixMembers(10_000, 1000);

  it.each([
    [1, 10_000],
    [0.5, 90_000 / 23],
    [0, 2000],
  ])(
    'with reads ten times as fast as writes, the capacity at read fraction %d is %d',
    async (readFraction, expected) => {
      expectNearRatio(await capacity({ system: rows, readFraction, members }), expected);
    },
  );

  it.each([
    ['the grid', 0, 2000, rows],
    ['the grid', 1, 1000, rows],
    ['write 2 of 5', 0, 2000, readWrite({ write: choose(2, ...'abcde') })],
    ['write 2 of 5', 1, 4000 / 3, readWrite({ write: choose(2, ...'abcde') })],
  ])('a write-only workload on %s with resilience %i has capacity %d', async (_name, resilience, expected, system) => {
    expectNearRatio(await capacity({ system, readFraction: 0, resilience, members }), expected);
  });

  it.each([
    [1, 3000],
    [0, 4000],
    [0.5, 3500],
  ])('the lowest latency at read fraction %d is %d ms', async (readFraction, expected) => {
    const strategy = await optimalStrategy({ system: rows, readFraction, members, optimize: 'latencyMs' });
    expectNearRatio(strategy.latencyMs(readFraction), expected);
  });

  it('the optimal latency is 3666.67 ms when the required capacity is 1500', async () => {
    const limits = { load: 1 / 1500 };
    const strategy = await optimalStrategy({
      system: rows,
      readFraction: 0.5,
      members,
      optimize: 'latencyMs',
      limits,
    });
    expectNearRatio(strategy.latencyMs(0.5), 11_000 / 3);
    expectNearRatio(strategy.capacity(0.5), 1500);
  });

  it('the optimal capacity is 3856.2092 when latency is limited to 4000 ms', async () => {
    const strategy = await optimalStrategy({ system: rows, readFraction: 0.5, members, limits: { latencyMs: 4000 } });
    expectNearRatio(strategy.capacity(0.5), 3856.2092);
    expectNearRatio(strategy.load(0.5), 0.000259322);
    expect(strategy.latencyMs(0.5)).toBeLessThan(4000.001);
  });

  it('the lowest network load is 2.5, even with load limited to 1/2000 and latency to 4000 ms', async () => {
    const network = { system: rows, readFraction: 0.5, members, optimize: 'network' } as const;
    expectNear((await optimalStrategy(network)).networkLoad(0.5), 2.5);
    const strategy = await optimalStrategy({ ...network, limits: { load: 1 / 2000, latencyMs: 4000 } });
    expectNear(strategy.networkLoad(0.5), 2.5);
    expect(strategy.load(0.5)).toBeLessThan(1.000001 / 2000);
  });
});

describe('published results for ab + cd, with read capacity 2 and write capacity 1', () => {
  const members = Object.fromEntries(
    [...'abcd'].map((id, i) => [id, { capacity: { read: 2, write: 1 }, latencyMs: 1000 * (i + 1) }]),
  );
  const options = { system: readWrite({ read: or(and('a', 'b'), and('c', 'd')) }), members };

  it.each<[StrategyLimits, number, number, number]>([
    [{}, 1, 0, 0.25],
    [{}, 0, 0, 0.5],
    [{ network: 2 }, 1, 0, 0.25],
    [{ network: 2 }, 0, 0, 0.5],
    [{ latencyMs: 4000 }, 1, 0, 0.25],
    [{ latencyMs: 4000 }, 0, 0, 0.5],
    [{}, 1, 1, 0.5],
    [{}, 0, 1, 1],
  ])(
    'with limits %j, read fraction %d and resilience %i, the optimal load is %d',
    async (limits, readFraction, resilience, expected) => {
      expectNear(await load({ ...options, limits, readFraction, resilience }), expected);
      expectNear(await capacity({ ...options, limits, readFraction, resilience }), 1 / expected);
    },
  );

  it.each<[StrategyLimits, number, number, number]>([
    [{}, 1, 0, 2],
    [{}, 0, 0, 2],
    [{ load: 0.25 }, 1, 0, 2],
    [{ load: 0.5 }, 0, 0, 2],
    [{ latencyMs: 2000 }, 1, 0, 2],
    [{ latencyMs: 3000 }, 0, 0, 2],
    [{}, 1, 1, 4],
    [{}, 0, 1, 4],
  ])(
    'with limits %j, read fraction %d and resilience %i, the optimal network load is %d',
    async (limits, readFraction, resilience, expected) => {
      const strategy = await optimalStrategy({ ...options, limits, readFraction, resilience, optimize: 'network' });
      expectNear(strategy.networkLoad(readFraction), expected);
    },
  );

  it.each<[StrategyLimits, number, number, number]>([
    [{}, 1, 0, 2000],
    [{}, 0, 0, 3000],
    [{ load: 1 }, 1, 0, 2000],
    [{ load: 1 }, 0, 0, 3000],
    [{ network: 2 }, 1, 0, 2000],
    [{ network: 2 }, 0, 0, 3000],
    [{}, 1, 1, 2000],
    [{}, 0, 1, 3000],
  ])(
    'with limits %j, read fraction %d and resilience %i, the optimal latency is %d',
    async (limits, readFraction, resilience, expected) => {
      const strategy = await optimalStrategy({ ...options, limits, readFraction, resilience, optimize: 'latencyMs' });
      expectNearRatio(strategy.latencyMs(readFraction), expected);
    },
  );

  it.each([
    [{ readFraction: 0, limits: { network: 1.5 } }, 'network', 'limits.network is 1.5; it must be at least 2'],
    [{ readFraction: 0, limits: { latencyMs: 1000 } }, 'latencyMs', 'limits.latencyMs is 1000'],
    [{ readFraction: 1, limits: { load: 0.2 }, optimize: 'network' as const }, 'load', 'it must be at least 0.25'],
    [
      { readFraction: 1, limits: { load: 0.25, latencyMs: 2000 }, optimize: 'network' as const },
      null,
      'no strategy meets limits.load 0.25 and limits.latencyMs 2000 together',
    ],
    [{ readFraction: 1, resilience: 2 }, 'resilience', 'resilience is 2; it must be at most 1'],
  ])('throws NoStrategyError for the infeasible options %j', async (change, limit, message) => {
    const error: unknown = await optimalStrategy({ ...options, ...change }).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(NoStrategyError);
    expect(error).toMatchObject({ code: 'no-strategy', limit, message: expect.stringContaining(message) });
  });
});

describe('results published in the paper', () => {
  const members = (latencies: readonly number[]): MembersFigures =>
    Object.fromEntries(
      [...'abcd'].map((id, i) => {
        const factor = i < 2 ? 2 : 1;
        return [id, { capacity: { read: 100 * factor, write: 50 * factor }, latencyMs: 1000 * latencies[i]! }];
      }),
    );
  const system = readWrite({ read: or(and('a', 'b'), and('c', 'd')) });
  const options = { system, members: members([4, 4, 1, 1]) };

  it('the capacity is 300, 200 and 100 at read fractions 1, 1/2 and 0', async () => {
    for (const [readFraction, expected] of [
      [1, 300],
      [0.5, 200],
      [0, 100],
    ] as const)
      expectNearRatio(await capacity({ ...options, readFraction }), expected);
  });

  it('with resilience 1, the capacity is 100 for the grid and 200 for a 2-of-4 system', async () => {
    expectNearRatio(await capacity({ ...options, readFraction: 1, resilience: 1 }), 100);
    const two = { ...options, system: readWrite({ read: choose(2, ...'abcd') }), readFraction: 1 };
    expectNearRatio(await capacity(two), 300);
    expectNearRatio(await capacity({ ...two, resilience: 1 }), 200);
  });

  it('the lowest-latency strategy for capacity 150 sends a third of reads to quorum {a, b}', async () => {
    const limits = { load: 1 / 150, network: 2 };
    const { reads } = await optimalStrategy({ ...options, readFraction: 1, optimize: 'latencyMs', limits });
    expect(reads.map(({ quorum }) => quorum.join(''))).toEqual(['ab', 'cd']);
    expectNear(reads[0]!.probability, 1 / 3);
  });
});

const nine = ['abc', 'def', 'ghi'].map((row) => [...row]);

it.each<[string, number, QuorumSystem]>([
  ['a majority of 3', 2 / 3, majority(letters(3))],
  ['a majority of 5', 3 / 5, majority(letters(5))],
  ['a grid of 3 by 3', 5 / 9, grid(nine)],
  ['3 groups of 3', 4 / 9, hierarchical(nine)],
])('the load of %s matches the published value %d', async (_name, expected, system) => {
  expectNear(await load({ system }), expected);
  expectNear(await capacity({ system }), 1 / expected);
});

describe('optimalStrategy of any system', () => {
  it('minimizes the load even when capacities differ by factors of thousands', async () => {
    await fc.assert(
      fc.property(anyPair(6, 10_000), async (pair) => {
        const found = await load({ ...pair, readFraction: 0.5 });
        expect(found / lowerBound({ ...pair, fraction: 0.5, network: 12 })).toBeLessThan(1.0001);
      }),
      { numRuns: budget(12, 300) },
    );
  });

  it('minimizes the load when every member is fast for one kind of request and slow for the other', async () => {
    const system = readWrite({ read: or(...['ec', 'cf', 'ca', 'fa', 'fb', 'ab'].map((pair) => and(...pair))) });
    const capacities = { a: [6, 8906], b: [7707, 6], c: [7213, 10], e: [4, 5910], f: [7998, 12] } as const;
    const members = Object.fromEntries(
      Object.entries(capacities).map(([id, [read, write]]) => [id, { capacity: { read, write } }]),
    );
    const found = await load({ system, members, readFraction: 0.5 });
    expect(found / lowerBound({ system, members, fraction: 0.5, network: 12 })).toBeLessThan(1.0001);
  });

  it('minimizes the load within a network load limit', async () => {
    await fc.assert(
      fc.property(anyPair(6), fc.double({ min: 0, max: 1, noNaN: true }), async (pair, position) => {
        const least = (await optimalStrategy({ ...pair, readFraction: 0.5, optimize: 'network' })).networkLoad(0.5);
        const free = (await optimalStrategy({ ...pair, readFraction: 0.5 })).networkLoad(0.5);
        const network = least + position * Math.max(0, free - least) + 1e-7;
        const strategy = await optimalStrategy({ ...pair, readFraction: 0.5, limits: { network } });
        expect(strategy.networkLoad(0.5)).toBeLessThan(network + 1e-6);
        expectNear(strategy.load(0.5), lowerBound({ ...pair, fraction: 0.5, network }));
      }),
      { numRuns: budget(12, 200) },
    );
  });

  it.each([0, 1, 2])('minimizes latency over all quorums that survive %i failures', async (resilience) => {
    await fc.assert(
      fc.property(anyPair(5), async ({ system: { read }, members }) => {
        const latencies = Object.fromEntries(Object.entries(members).map(([id, one]) => [id, one.latencyMs!]));
        const all = resilientQuorums(read, resilience).map((set) => latencyMs(read, set, latencies));
        const options = { system: read, members, resilience, optimize: 'latencyMs' } as const;
        if (all.length === 0) await expect(optimalStrategy(options)).rejects.toThrow(NoStrategyError);
        else expectNear((await optimalStrategy(options)).latencyMs(), Math.min(...all));
      }),
      { numRuns: budget(15, 150) },
    );
  });

  it('is deterministic', async () => {
    const options = { system: rows, readFraction: 0.5, members: sixMembers(10_000, 1000), limits: { latencyMs: 4000 } };
    const [one, other] = [await optimalStrategy(options), await optimalStrategy(options)];
    expect([one.reads, one.writes]).toEqual([other.reads, other.writes]);
  });
});

describe('options of optimalStrategy', () => {
  it.each<[Partial<OptimalStrategyOptions>, string]>([
    [{ limits: { load: -1 } }, 'limits.load is -1'],
    [{ readFraction: 2 }, 'readFraction is 2'],
    [{ readFraction: undefined as never }, 'readFraction is NaN'],
    [{ resilience: -1 }, 'resilience is -1'],
    [{ maxQuorums: 0 }, 'maxQuorums is 0'],
    [{ optimize: 'latencyMs' }, 'latencyMs of a is undefined'],
    [{ members: { a: { capacity: NaN } } }, 'read capacity of a is NaN'],
  ])('%j is refused', async (change, message) => {
    await expect(optimalStrategy({ system: rows, readFraction: 1, ...change })).rejects.toThrow(message);
  });

  it('`maxQuorums` limits read and write quorums separately', async () => {
    await optimalStrategy({ system: rows, readFraction: 1, maxQuorums: 9 });
    await expect(optimalStrategy({ system: rows, readFraction: 1, maxQuorums: 8 })).rejects.toMatchObject({
      code: 'quorums-too-many',
    });
  });

  it('a system with an empty quorum has zero load', async () => {
    expect(await load({ system: and() })).toBe(0);
  });
});

it('optimalStrategy ignores a limit that is undefined', async () => {
  const limits = { network: undefined as never };
  expect((await optimalStrategy({ system: majority(['a', 'b', 'c']), limits })).load()).toBeCloseTo(2 / 3, 6);
});
