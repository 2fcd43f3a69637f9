import { describe, expect, it } from 'vitest';
import { IdBlocks } from '../../../../src/entries/coordination.js';
import { backedUp, restoreCases } from './restored-fixtures.js';

describe('a store that is restored from a backup with a snapshot', () => restoreCases(true));

it('a watch that has seen lost changes lists again, however much the new cluster has written', async () => {
  const { cluster, store, backup } = await backedUp();
  const events = store.watch('w/')[Symbol.asyncIterator]();
  await cluster.settled(events.next());
  await cluster.settled(store.put('w/lost', ''));
  await cluster.settled(events.next());
  await cluster.restore(backup);
  const other = cluster.client().store;
  for (const key of ['w/1', 'w/2']) await cluster.settled(other.put(key, ''));
  const { value } = await cluster.settled(events.next());
  expect(value).toMatchObject({ type: 'resync', entries: [{ key: 'w/1' }, { key: 'w/2' }] });
});

it('ids of a store that was never restored count from the first, without gaps', async () => {
  const { cluster, store } = await backedUp();
  await cluster.settled(store.put('ids/earlybird', '7'));
  expect(await cluster.settled(new IdBlocks(store, 'early').take())).toEqual({ first: 1001, last: 2000 });
  expect(await cluster.settled(new IdBlocks(store, 'earl').take())).toEqual({ first: 1, last: 1000 });
});
