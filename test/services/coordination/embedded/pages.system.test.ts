import { expect, test } from 'vitest';
import { listAt } from '../../../../src/entries/coordination/embedded.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { StoreCluster } from './store-cluster.ts';
import { HALF_PAGE } from './pages-fixtures.ts';

test('a client can list and watch more data than fits in one page', async () => {
  const cluster = await StoreCluster.start();
  const { store } = cluster.client();
  for (const key of 'abc') await cluster.settled(store.put(key, HALF_PAGE));
  const { entries, revision } = await cluster.settled(store.list(''));
  expect(entries.map(({ key }) => key)).toEqual(['a', 'b', 'c']);
  await cluster.settled(store.delete('c'));
  expect((await cluster.settled(listAt(store, '', revision))).entries).toHaveLength(3);
  await cluster.settled(store.put('d', HALF_PAGE));
  const answer = await cluster.settled(accessOf(store).watch({ from: '', after: 1 }));
  expect(answer).toMatchObject({ changes: { length: 2 }, revision: 3 });
});
