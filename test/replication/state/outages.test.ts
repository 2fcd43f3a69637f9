import { expect, it, vi } from 'vitest';
import { defineState } from '../../../src/entries/state.ts';
import { openTestCluster } from '../../../src/entries/state/testing.ts';
import { collections, collectResults, querySpy, state } from './watch-setup.ts';

it('queries and new watches do not see an entry that expired during an outage', async () => {
  await using cluster = await openTestCluster(state, { seed: 1 });
  await cluster.state.put('k', 1, 60_000);
  for (const id of cluster.ids) await cluster.crash(id);
  await cluster.advance(600_000);
  const reads = Promise.all([cluster.state.has('k'), cluster.watch('has', ['k']).next()]);
  await Promise.all([cluster.restart('a'), cluster.restart('b')]);
  expect(await reads).toEqual([false, { done: false, value: false }]);
});

it('a watch reports a failed migration, and continues after the rollback', async () => {
  const onError = vi.fn();
  await using cluster = await openTestCluster(state, { members: 1, onError });
  await cluster.state.add();
  const seen = await collectResults(cluster, cluster.watch('sum'));
  const migrate = (): void => {
    throw new Error('a bug');
  };
  await cluster.stop('a');
  await expect(cluster.restart('a', defineState(collections, {}, {}, { version: 2, migrate }))).rejects.toThrow();
  await cluster.advance(40_000);
  expect(onError.mock.calls.flat()).toContainEqual(
    expect.objectContaining({ name: 'RequestError', code: 'migration-failed' }),
  );
  await cluster.stop('a');
  await cluster.restart('a', state);
  await cluster.state.add().then(() => cluster.advance(3000));
  expect(seen).toEqual([1, 2]);
});

it('an idle watch reports no errors while a test skips idle time', async () => {
  const onError = vi.fn();
  await using cluster = await openTestCluster(state, { onError });
  const seen = await collectResults(cluster, cluster.watch('get', ['k']));
  await cluster.advance(600_000);
  expect(onError).not.toHaveBeenCalled();
  await cluster.state.put('k', 1).then(() => cluster.advance(100));
  expect(seen).toEqual([undefined, 1]);
});

it('an idle watch does not rerun its query when its request is renewed', async () => {
  await using cluster = await openTestCluster(state, { members: 1 });
  await collectResults(cluster, cluster.watch('get', ['k']));
  await cluster.advance(1000);
  querySpy.mockClear();
  for (let second = 0; second < 70; second++) await cluster.advance(1000);
  expect(querySpy).not.toHaveBeenCalled();
});
