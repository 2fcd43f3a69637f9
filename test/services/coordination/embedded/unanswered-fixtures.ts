import { type CoordinationStore } from '../../../../src/entries/coordination.js';
import { StoreCluster } from './store-cluster.js';

/** What a call says that no member answers. */
export async function unanswered(call: (store: CoordinationStore) => Promise<unknown>): Promise<unknown> {
  const cluster = await StoreCluster.start();
  const { id, store } = cluster.client();
  await cluster.settled(store.put('k', ''));
  cluster.cut(id);
  return cluster.settled(call(store).catch((error: unknown) => error));
}
