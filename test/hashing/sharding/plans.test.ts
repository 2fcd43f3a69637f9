import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planMoves, rebalance, Rebalancer, ShardMap, type Move, type MoveStep } from 'quorate/hashing/sharding';
import { budget } from '../../support/budget.ts';

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));
const zoneOf = (node: string): string => String(Number(node) % 3);
const onNodes = (lists: readonly (readonly string[])[]): ShardMap =>
  ShardMap.byHash(lists.length).assignEach(({ id }) => lists[id]!);
const runs = { numRuns: budget(60, 2000) };

const maps = fc.array(fc.shuffledSubarray(names(7), { maxLength: 4 }), { minLength: 4, maxLength: 4 }).map(onNodes);
const scenarios = fc
  .record({
    start: maps,
    chosen: maps,
    planner: fc.constantFrom('rebalance', 'planMoves'),
    isOrdered: fc.boolean(),
    nodes: fc.shuffledSubarray(names(7), { minLength: 4 }),
    replicas: fc.integer({ min: 1, max: 4 }),
    dead: fc.subarray(names(7)),
    maxMovesPerNode: fc.integer({ min: 1, max: 3 }),
    /** Chooses the running step that ends next, and whether it fails. Later steps finish in order. */
    reports: fc.array(fc.tuple(fc.nat(), fc.boolean()), { maxLength: 40, size: 'max' }),
  })
  .map(({ start, chosen, planner, isOrdered, nodes, replicas, ...rest }) => {
    const plan =
      planner === 'rebalance'
        ? rebalance(start, nodes, { replicas, zoneOf })
        : planMoves(start, chosen, { matchOrder: isOrdered });
    return { ...rest, start, plan: JSON.parse(JSON.stringify(plan)) as Move[], target: start.move(plan) };
  });

/** Runs a rebalancer to its end, and returns all its maps. */
function mapsOf(rebalancer: Rebalancer, reports: readonly (readonly [number, boolean])[] = []): ShardMap[] {
  const published = [rebalancer.map];
  const running: MoveStep[] = [];
  for (let i = 0; !rebalancer.done; i++) {
    running.push(...rebalancer.next());
    const [which, fails] = reports[i] ?? [0, false];
    const step = running.splice(which % running.length, 1)[0]!;
    if (fails) rebalancer.failed(step);
    else published.push(rebalancer.finished(step));
  }
  return published;
}

describe('a plan', () => {
  it('keeps the live replicas and zones of every shard, despite abandoned moves and a restart', async () => {
    const property = fc.property(scenarios, fc.nat(), ({ start, plan, target, dead, reports, maxMovesPerNode }, at) => {
      const first = mapsOf(new Rebalancer(start, plan, { maxMovesPerNode, maxAttempts: 2 }), reports);
      const saved = ShardMap.from(first[at % first.length]!.toJSON());
      const second = mapsOf(new Rebalancer(saved, planMoves(saved, target), { maxAttempts: 1 }), reports);
      for (const { id } of start.shards)
        for (const groupOf of [String, zoneOf]) {
          const live = (map: ShardMap): string[] => map.shard(id)!.nodes.filter((node) => !dead.includes(node));
          const fewest = (...all: ShardMap[]): number =>
            Math.min(...all.map((map) => new Set(live(map).map(groupOf)).size));
          expect(fewest(...first, ...second)).toBeGreaterThanOrEqual(fewest(start, target));
        }
    });
    await fc.assert(property, runs);
  });

  it('reaches its target, primaries included, in any order of steps and after a restart', async () => {
    const property = fc.property(scenarios, fc.nat(), ({ start, plan, target, reports, maxMovesPerNode }, at) => {
      const first = mapsOf(new Rebalancer(start, plan, { maxMovesPerNode, maxAttempts: 99 }), reports);
      expect(first.at(-1)!.shards).toEqual(target.shards);
      const saved = first[at % first.length]!;
      const second = mapsOf(new Rebalancer(saved, planMoves(saved, target, { matchOrder: true })));
      expect(second.at(-1)!.shards).toEqual(target.shards);
    });
    await fc.assert(property, runs);
  });

  it('has every move counted in `Rebalancer.status()`, both before and after it runs', async () => {
    const property = fc.property(scenarios, ({ start, plan, reports }) => {
      const rebalancer = new Rebalancer(start, plan, { maxAttempts: 1 });
      expect(rebalancer.status().waiting + rebalancer.status().finished).toBe(plan.length);
      mapsOf(rebalancer, reports);
      const { waiting, finished, abandoned } = rebalancer.status();
      expect([waiting, finished + abandoned.length]).toEqual([0, plan.length]);
    });
    await fc.assert(property, runs);
  });

  it('made with `matchOrder` produces the target map, in whatever order its moves are applied', async () => {
    const property = fc.property(maps, maps, fc.gen(), (start, target, generate) => {
      const plan = planMoves(start, target, { matchOrder: true });
      const shuffled = generate(() => fc.shuffledSubarray(plan, { minLength: plan.length }));
      expect(shuffled.reduce((map, move) => map.move(move), start).shards).toEqual(target.shards);
    });
    await fc.assert(property, runs);
  });

  it('finishes when the old and new replicas of a shard do not fit in one map', () => {
    const [start, target] = [onNodes([names(40)]), onNodes([names(80).slice(40)])];
    expect(mapsOf(new Rebalancer(start, planMoves(start, target))).at(-1)!.shards).toEqual(target.shards);
  });
});

describe('`rebalance` with zones', () => {
  const options = { replicas: 3, zoneOf };
  const empty = ShardMap.byHash(72);

  it('evens out the primaries as nodes come and go, and then plans no further move', () => {
    let map = empty;
    for (const nodes of [names(9), names(18), names(6)]) {
      map = map.move(rebalance(map, nodes, options));
      const primaries = nodes.map((node) => map.shards.filter((shard) => shard.nodes[0] === node).length);
      expect(new Set(primaries)).toEqual(new Set([72 / nodes.length]));
      expect(rebalance(map, nodes, options)).toEqual([]);
    }
  });

  it('copies nothing if only the primaries are uneven', () => {
    const map = empty.move(rebalance(empty, names(9), options)).assignEach(({ nodes }) => nodes.toSorted());
    expect(new Set(rebalance(map, names(9), options).map(({ to }) => to))).toEqual(new Set([null]));
  });

  it('lets a node share shards with every node of the other zones', () => {
    const { shards } = empty.move(rebalance(empty, names(9), options));
    for (const node of names(9))
      expect(new Set(shards.flatMap(({ nodes }) => (nodes.includes(node) ? nodes : []))).size).toBe(7);
  });
});

it.each([
  ['an extra replica', [['0'], ['0'], ['0', '1']]],
  ['a lost replica', [['0'], ['1', '0'], ['0', '1']]],
])('`rebalance` requires `replicas` if a shard has %s', (_, lists) => {
  expect(() => rebalance(onNodes(lists), names(2))).toThrow('replicas is undefined; it must be given');
  expect(() => rebalance(onNodes(lists), names(2), { replicas: 1 })).not.toThrow();
});

describe('the order of nodes', () => {
  /** The nodes of a single shard in each map of a rebalancer. Each letter is a node. */
  function ordersBetween(from: string, to: string, matchOrder: boolean): string[] {
    const start = onNodes([from.split('')]);
    const plan = planMoves(start, onNodes([to.split('')]), { matchOrder });
    return mapsOf(new Rebalancer(start, plan)).map(({ shards }) => shards[0]!.nodes.join(''));
  }

  it.each(['bac', 'acb'])(
    'changes from abc to %s as soon as a `Rebalancer` is created, without any move step',
    (target) => {
      expect(ordersBetween('abc', target, true)).toEqual([target]);
    },
  );

  it('keeps the primary until all new replicas exist', () => {
    expect(ordersBetween('ab', 'bcda', true)).toEqual(['ab', 'abc', 'bcda']);
  });

  it('has each new replica right after the one that it replaces', () => {
    expect(ordersBetween('ab', 'cd', false).slice(0, 3)).toEqual(['ab', 'acb', 'acbd']);
  });

  it('is unchanged by `rebalance` if the primaries are already balanced', () => {
    const map = onNodes(['ab', 'ba', 'ab', 'ba'].map((nodes) => nodes.split('')));
    expect(rebalance(map, ['a', 'b'])).toEqual([]);
  });

  it('changes for as few shards as possible in `rebalance`, even if the shards do not divide evenly', () => {
    const map = ShardMap.byHash(8).assignEach(() => ['a', 'b', 'c']);
    const plan = rebalance(map, ['a', 'b', 'c']);
    expect(map.move(plan).shards.filter(({ nodes }) => nodes[0] === 'a')).toHaveLength(3);
  });

  it('keeps the remaining primary in `rebalance` when another node is replaced', () => {
    const map = onNodes(['xa', 'ax', 'xa', 'ab', 'ba', 'bx'].map((nodes) => nodes.split('')));
    const { shards } = map.move(rebalance(map, ['a', 'b']));
    expect([1, 3, 4, 5].map((id) => shards[id]!.nodes[0])).toEqual(['a', 'a', 'b', 'b']);
  });
});
