import { describe, expect, it, vi } from 'vitest';
import { counter, defineState, map, orderedMap, queue, schedule } from '../../../src/entries/state.ts';
import { openTestCluster, type TestCluster } from '../../../src/entries/state/testing.ts';
import { budget, FIRST_SEED, isThorough } from '../../support/budget.ts';
import { logs } from './cluster.ts';

/** A call's random UUID, the release that ran it, and its sequence number. */
type Draw = readonly [uuid: string, release: number, place: number];

/**
 * Defines a release. Each release's commands differ and use platform randomness. Version 2 stores its draws reversed,
 * so a function that runs on the other version's data returns wrong results.
 */
function release(number: number, version: number) {
  const collections = {
    draws: map<string, Draw>(),
    recent: orderedMap<[number, string], number>(),
    due: queue<string>(),
    count: counter(),
    timers: schedule(),
  };
  const toStoredOrder = (draw: Draw): Draw => (version === 1 ? draw : (draw.toReversed() as never));
  const reverseAll = ({
    draws,
  }: {
    draws: { entries(): Iterable<[string, Draw]>; set(id: string, draw: Draw): void };
  }) => {
    for (const [id, draw] of draws.entries()) draws.set(id, toStoredOrder(draw));
  };
  return defineState(
    collections,
    {
      draw({ draws, recent, count, timers }, id: string) {
        if (draws.has(id)) throw new Error(`${id} ran twice`);
        const draw: Draw = [crypto.randomUUID(), number, count.add()];
        draws.set(id, toStoredOrder(draw));
        for (let i = 0; i <= number; i++) recent.set([i, id], Math.random(), { ttlMs: 500 * (1 + number) });
        timers.add('remind', [id], { delayMs: 300 * number });
        if (draw[2] % 7 === number && id.endsWith('0'))
          throw Object.assign(new Error('by the rule of this release'), { code: 'refused' });
        return draw;
      },
      remind: ({ due }, id: string) => due.push(id),
    },
    {
      count: ({ count }) => count.value,
      all: ({ draws, recent, due }) => ({
        draws: Array.from(draws, ([id, draw]) => [id, toStoredOrder(draw)] as const),
        recent: [...recent],
        due: [...due],
      }),
    },
    version === 1 ? {} : { version, migrate: reverseAll, revert: reverseAll },
  );
}

type State = ReturnType<typeof release>;

/** The results that callers observed. */
interface History {
  readonly drawn: Map<string, Draw>;
  readonly failed: string[];
  /** Violations: queries that missed an acknowledged write, and commands that ran twice. */
  readonly stale: string[];
}

async function runClient(cluster: TestCluster<State>, name: string, { drawn, failed, stale }: History): Promise<void> {
  const { state } = cluster.client();
  for (let round = 0; round < budget(6, 25); round++) {
    const draw = (id: string) =>
      state.draw(id).then(
        (result) => drawn.set(id, result),
        ({ outcome, message }: { outcome: string; message: string }) => {
          if (message.includes('twice')) stale.push(message);
          if (outcome === 'failed') failed.push(id);
        },
      );
    await Promise.all([draw(`${name}-${round}-0`), cluster.advance(7).then(() => draw(`${name}-${round}-1`))]);
    const least = drawn.size;
    if ((await state.count().catch(() => least)) < least) stale.push(`a query of ${name}`);
    await cluster.advance(400);
  }
}

async function simulate(seed: number, options: object, versions: number): Promise<void> {
  const releases = [0, 1, 2, 3].map((number) => release(number, 1 + (number % versions)));
  const history: History = { drawn: new Map(), failed: [], stale: [] };
  const tuning = { snapshotEveryEntries: 20, trailingEntries: 3, maxTrailingEntries: 10, callTimeoutMs: 120_000 };
  await using cluster = await openTestCluster(releases[0]!, {
    ...options,
    ...tuning,
    seed,
    members: seed % 3 === 0 ? 5 : 3,
    onError() {},
  });
  const watch = cluster.client().watch('count');
  const counts = [(await watch.next()).value!];
  const watching = (async () => {
    for await (const count of watch) counts.push(count);
  })();
  // With two versions, one member keeps the newer release, because only that release can revert.
  const newer = releases[versions - 1]!;
  await cluster.crash('a').then(() => cluster.restart('a', newer));
  const definitionFor = (id: string, random: () => number): State =>
    id === 'a' && versions > 1 ? newer : releases[Math.floor(random() * releases.length)]!;
  await cluster.withFaults(() => Promise.all(['x', 'y', 'z'].map((name) => runClient(cluster, name, history))), {
    definitionFor,
  });
  for (const id of cluster.ids) await cluster.crash(id).then(() => cluster.restart(id, newer));
  await cluster.advance(10_000);
  await watch.return().then(() => watching);

  const all = cluster.member('a').local.all();
  const draws = new Map(all.draws);
  for (const id of cluster.ids) expect(cluster.member(id).local.all()).toEqual(all);
  expect(history.drawn.size).toBeGreaterThan(budget(12, 50));
  for (const [id, draw] of history.drawn) expect(draws.get(id)).toEqual(draw);
  expect([history.failed.filter((id) => draws.has(id)), history.stale, all.recent]).toEqual([[], [], []]);
  expect(all.draws.map(([, draw]) => draw[2])).toEqual(all.draws.map((_, at) => at + 1));
  expect(all.due.toSorted()).toEqual([...draws.keys()].sort());
  expect([counts.at(-1), counts]).toEqual([draws.size, [...new Set(counts)].sort((a, b) => a - b)]);
}

const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? budget(1, 12)) }, (_, at) => FIRST_SEED + at);

describe.each(Object.entries(logs).slice(0, budget(1, 3)))('mixed releases under faults on %s', (_, options) => {
  it.runIf(isThorough).each(seeds)(
    'lose no acknowledged write and converge when their commands differ (seed %i)',
    (seed) => simulate(seed, options, 1),
  );
  it.each(seeds)('lose no acknowledged write and converge across migrations and reverts (seed %i)', (seed) =>
    simulate(seed, options, 2),
  );
});

it.each(seeds)('revert no data if all members briefly run an old release (seed %i)', async (seed) => {
  const revert = vi.fn();
  const newer = { ...release(1, 2), revert };
  const history: History = { drawn: new Map(), failed: [], stale: [] };
  await using cluster = await openTestCluster<State>(newer, { seed, callTimeoutMs: 120_000, onError() {} });
  const draw = await cluster.state.draw('first');
  for (const id of cluster.ids) await cluster.crash(id);
  await Promise.allSettled(cluster.ids.map((id) => cluster.restart(id, release(0, 1))));
  await cluster.advance(2000);
  // An old member is never ready, so the faults continue until they have replaced each one.
  const replaced = new Set<string>();
  const workUntilReplaced = async () => {
    for (let turn = 0; replaced.size < cluster.ids.length; turn++) await runClient(cluster, `x${turn}`, history);
  };
  await cluster.withFaults(workUntilReplaced, {
    definitionFor(id) {
      replaced.add(id);
      return newer;
    },
  });
  for (const id of cluster.ids) await cluster.crash(id).then(() => cluster.restart(id, newer));
  expect([revert.mock.calls, (await cluster.state.all()).draws[0]]).toEqual([[], ['first', draw]]);
});
