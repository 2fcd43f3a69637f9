import { describe, expect, it, vi } from 'vitest';
import { defineState } from '../../../src/entries/state.ts';
import { openTestCluster, openTestState } from '../../../src/entries/state/testing.ts';
import { intercept } from '../../host/requests/intercept.ts';
import { ids, StateCluster } from './cluster.ts';
import { collections, collectResults, querySpy, state } from './watch-setup.ts';

describe("a client's watch", () => {
  it.each(ids)('continues when %s crashes', async (id) => {
    await using cluster = await openTestCluster(state);
    const seen = await collectResults(cluster, cluster.client().watch('sum'));
    await cluster.crash(id);
    await cluster.state.add().then(() => cluster.advance(5000));
    expect(seen).toEqual([0, 1]);
  });

  it('moves to another member when its member is partitioned', async () => {
    await using cluster = await openTestCluster(state);
    const seen = await collectResults(cluster, cluster.client().watch('sum'));
    cluster.partition(['a'], ['b', 'c']);
    await cluster
      .member('b')
      .state.add()
      .then(() => cluster.advance(6000));
    expect(seen).toEqual([0, 1]);
  });

  it('moves to another member when its member goes silent without disconnecting', async () => {
    const cluster = await StateCluster.start(state);
    const watch = cluster.client(state).watch('sum');
    await cluster.settled(watch.next());
    const next = vi.fn();
    void watch.next().then(next);
    await cluster.clock.run(100);
    intercept(cluster.replicas.get('a')!.transport, 'raft/calls', () => null);
    await cluster.settled(
      cluster.replicas
        .get('b')!
        .state.add()
        .catch(() => {}),
    );
    await cluster.clock.run(4000);
    expect(next).toHaveBeenCalledWith({ done: false, value: 1 });
  });

  it('reports a long outage of all members, and then resumes', async () => {
    const onError = vi.fn();
    await using cluster = await openTestCluster(state, { onError });
    const seen = await collectResults(cluster, cluster.watch('sum'));
    for (const id of ids) await cluster.crash(id);
    await cluster.advance(40_000);
    expect(onError).toHaveBeenCalledTimes(1);
    for (const id of ids) await cluster.restart(id);
    await cluster.state.add().then(() => cluster.advance(3000));
    expect(seen).toEqual([0, 1]);
  });

  it('continues through a migration without mixing query and data versions', async () => {
    const queries = { sum: ({ sum }: { sum: { value: number } }) => sum.value / 100 };
    const cents = defineState(collections, { add: ({ sum }) => sum.add(100) }, queries, {
      version: 2,
      migrate: ({ sum }) => sum.add(99 * sum.value),
    });
    await using cluster = await openTestCluster(state);
    await cluster.state.add();
    const seen = await Promise.all(
      [cluster, cluster.member('c')].map(({ watch }) => collectResults(cluster, watch('sum'))),
    );
    for (const id of ['a', 'b']) {
      await cluster.crash(id).then(() => cluster.restart(id, cents));
      await cluster.advance(3000);
      await cluster.state.add().then(() => cluster.advance(3000));
    }
    expect(seen).toEqual([[1, 2, 3], [1, 2, 3]]); // prettier-ignore
  });

  it('reports no outage for restarts that are far apart', async () => {
    const onError = vi.fn();
    await using cluster = await openTestCluster(state, { heartbeatIntervalMs: 400, onError });
    await collectResults(cluster, cluster.watch('sum'));
    for (const id of [...ids, ...ids]) {
      await cluster.stop(id).then(() => cluster.restart(id));
      await cluster.advance(15_000);
    }
    expect(onError).not.toHaveBeenCalled();
  });
});

describe('a watched query', () => {
  it('does not rerun for unrelated writes', async () => {
    await using one = await openTestState(state);
    await Promise.all(
      Array.from({ length: 100 }, (_, at) => [
        collectResults(one, one.watch('get', [`${at}`])),
        collectResults(one, one.watch('seatsOf', [`${at}`])),
      ]).flat(),
    );
    querySpy.mockClear();
    await Promise.all([one.state.put('other', 1), one.state.book('10x', 1), one.state.add()]).then(() =>
      one.advance(10),
    );
    expect(querySpy).not.toHaveBeenCalled();
  });
});
