import { describe, expect, it } from 'vitest';
import { Reporter } from '../../../src/core/report.ts';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { openTestCluster, openTestState } from '../../../src/entries/state/testing.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { READ } from '../../../src/replication/state/watches/protocol.ts';
import { Watches } from '../../../src/replication/state/watches/watches.ts';
import { ids, StateCluster, loggingCalls } from './cluster.ts';
import { querySpy, state, collectResults } from './watch-setup.ts';

describe('a watch', () => {
  it.each<[string, unknown[], string, unknown[], unknown[]]>([
    ['get', ['k'], 'put', ['k', 1], [undefined, 1]],
    ['get', ['old'], 'remove', ['old'], [0, undefined]],
    ['has', ['k'], 'put', ['k', 1], [false, true]],
    ['expires', ['old'], 'put', ['old', 0, 5000], [false, true]],
    ['size', [], 'put', ['k', 1], [1, 2]],
    ['keys', [], 'put', ['k', 1], [['old'], ['old', 'k']]],
    ['users', [], 'book', ['ann', 1], [0, 1]],
    ['seatsOf', ['ann'], 'book', ['ann', 1], [[], [['ann', 1]]]],
    ['first', [], 'push', [], [undefined, 1]],
    ['waiting', [], 'push', [], [0, 1]],
    ['line', [], 'push', [], [[], [1]]],
    ['sum', [], 'add', [], [0, 1]],
    ['last', [['k']], 'put', ['k', 1], [undefined, 1]],
    ['many', [], 'put', ['299', 7], [0, 7]],
  ])(
    'yields the result of query %s%j, and a new result after command %s%j',
    async (query, args, command, given, expected) => {
      await using cluster = await openTestCluster(state);
      await cluster.state.put('old', 0);
      const watchers = [cluster, ...ids.map((id) => cluster.member(id))];
      const seen = await Promise.all(
        watchers.map(({ watch }) => collectResults(cluster, watch(query as 'sum', args as []))),
      );
      await cluster.state[command as 'add'](...(given as []));
      await cluster.advance(10);
      expect(seen).toEqual(watchers.map(() => expected));
    },
  );

  it('yields changes in a log of calls', async () => {
    await using one = await openTestState(loggingCalls(state));
    const seen = await collectResults(one, one.watch('get', ['k']));
    await one.state.put('k', 1).then(() => one.advance(10));
    expect(seen).toEqual([undefined, 1]);
  });

  it('tracks a new dependency even if the change that added it left the result unchanged', async () => {
    await using one = await openTestState(state);
    const seen = await collectResults(one, one.watch('pointed'));
    await one.state.put('pointer', 7).then(() => one.advance(10));
    await one.state.put('7', 1).then(() => one.advance(10));
    expect(seen).toEqual([undefined, 1]);
  });

  it('yields a new result as time passes if its query reads `context.time`', async () => {
    await using one = await openTestState(state);
    const seen = await collectResults(one, one.watch('isAfter', [one.clock.wall() + 2500]));
    await one.advance(3600);
    expect(seen).toEqual([false, true]);
  });

  it('yields a new result when an entry expires', async () => {
    await using one = await openTestState(state);
    await one.state.put('k', 1, 100_000);
    const seen = await collectResults(one, one.watch('get', ['k']));
    await one.advance(100_010);
    expect(seen).toEqual([1, undefined]);
  });

  it('yields a new result when its member installs a snapshot', async () => {
    await using cluster = await openTestCluster(state, {
      trailingEntries: 0,
      maxTrailingEntries: 0,
      electionTimeoutMs: 5000,
    });
    const leader = await cluster.leader();
    const late = cluster.member(ids.find((id) => id !== leader)!);
    const seen = await collectResults(cluster, late.watch('sum'));
    cluster.isolate(late.id);
    await cluster.member(leader).state.add();
    await cluster.member(leader).snapshot();
    cluster.heal();
    await cluster.advance(1200);
    expect(seen).toEqual([0, 1]);
  });
});

describe('a watched query', () => {
  it('is shared by identical watches instead of rerunning for each', async () => {
    await using one = await openTestState(state);
    const seen = await Promise.all(Array.from({ length: 100 }, () => collectResults(one, one.watch('get', ['k']))));
    querySpy.mockClear();
    await one.state.put('k', 1).then(() => one.advance(10));
    expect([querySpy.mock.calls.length, seen[99]]).toEqual([2, [undefined, 1]]);
  });
});

it('a watch yields nothing for a write that leaves its result unchanged', async () => {
  await using one = await openTestState(state);
  const seen = await collectResults(one, one.watch('has', ['k']));
  for (const value of [1, 2, 3]) await one.state.put('k', value).then(() => one.advance(40_000));
  expect(seen).toEqual([false, true]);
});

it('a slow consumer gets only the latest result, and holds no watch on the member meanwhile', async () => {
  await using one = await openTestState(state);
  await using watch = one.watch('sum');
  await watch.next();
  for (let i = 0; i < 5; i++) await one.state.add();
  expect(one.replica.status().state.watches).toBe(0);
  expect(await watch.next()).toEqual({ done: false, value: 5 });
});

it("a watch never yields a leader's uncommitted changes", async () => {
  await using cluster = await openTestCluster(state);
  const leader = cluster.member(await cluster.leader());
  await leader.state.add();
  const seen = await collectResults(cluster, leader.watch('sum'));
  cluster.isolate(leader.id);
  leader.replica.state.add().catch(() => {});
  await cluster.advance(500);
  expect(seen).toEqual([1]);
});

describe('the end of a watch', () => {
  it('a watch throws the error that its query throws', async () => {
    await using one = await openTestState(state);
    const seen = await collectResults(one, one.watch('positive'));
    await one.state.add().then(() => one.advance(10));
    expect(seen).toMatchObject([0, { code: 'refused' }]);
  });

  it('an aborted watch throws the abort reason, and is removed from the member', async () => {
    await using cluster = await openTestCluster(state);
    const controller = new AbortController();
    const seen = await collectResults(cluster, cluster.watch('sum', [], { signal: controller.signal }));
    const waiting = () => ids.reduce((sum, id) => sum + cluster.member(id).replica.status().state.watches, 0);
    expect(waiting()).toBe(1);
    controller.abort('enough');
    await cluster.advance(10);
    expect([seen, waiting()]).toEqual([[0, 'enough'], 0]);
  });

  it.each(['return', 'close'])('`%s()` ends a watch without an error, even with a pending `next()`', async (how) => {
    await using cluster = await openTestCluster(state);
    const client = cluster.client();
    const watch = client.watch('sum');
    await watch.next();
    const [next] = await Promise.all([
      watch.next(),
      cluster.advance(10).then((): unknown => (how === 'close' ? client.close() : watch.return())),
    ]);
    expect(next).toEqual({ done: true, value: undefined });
  });

  it('a watch times out if no member returns a first result', async () => {
    const cluster = new StateCluster<typeof state>();
    expect(await cluster.rejection(cluster.client(state).watch('sum').next())).toMatchObject({ code: 'timeout' });
  });
});

describe('opening a watch', () => {
  const limit = { code: 'too-many-watches', message: expect.stringContaining('limit of 2 watches') };

  it("throws beyond the client's `maxWatches`, until another watch ends", async () => {
    const client = new StateCluster<typeof state>().client(state, { maxWatches: 2 });
    const [first] = [client.watch('sum'), client.watch('sum')];
    expect(() => client.watch('sum')).toThrow(expect.objectContaining(limit));
    await first.return();
    client.watch('sum');
  });

  it("fails beyond the member's `maxWatches`, without affecting other watches", async () => {
    await using cluster = await openTestCluster(state, { members: 1, maxWatches: 2 });
    const seen = [];
    for (let i = 0; i < 3; i++) seen.push(await collectResults(cluster, cluster.client().watch('sum')));
    await cluster.state.add().then(() => cluster.advance(10));
    expect(seen).toMatchObject([[0, 1], [0, 1], [limit]]);
  });

  it.each<[string, unknown, unknown]>([
    ['query is "add"', 'add', []],
    ['args is', 'get', 'k'],
    ['4096 are allowed', 'get', ['k'.repeat(4096)]],
  ])('throws "%s" for an invalid query or arguments', (message, query, args) => {
    expect(() => new StateCluster<typeof state>().client(state).watch(query as 'sum', args as [])).toThrow(message);
  });
});

it("a client's watches share one probe of the member per interval, until the last watch ends", async () => {
  const clock = new VirtualClock();
  let probes = 0;
  const watches = new Watches({
    definition: state,
    clock,
    random: () => 0,
    callTimeoutMs: 1000,
    maxWatches: 3,
    reporter: new Reporter({}),
    ask: async (request, { signal }) => (request === READ ? probes++ : sleepInBackground(clock, 60_000, signal)),
    currentMember: () => 'a',
    routeChanged: () => new AbortController().signal,
    withRetries: (_, ask) => ask(),
  });
  const open = ['a', 'b', 'c'].map((key) => watches.open('get', [key]));
  const reads = open.map((watch) => watch.next());
  const counts: number[] = [];
  for (const watch of open) {
    await watch.return();
    await clock.run(1500);
    counts.push(probes);
  }
  await Promise.all(reads);
  expect(counts).toEqual([1, 2, 2]);
});
