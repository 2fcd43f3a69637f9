import { describe, expect, it } from 'vitest';
import { budget } from '../../budget.js';
import { StoreCluster } from './embedded/store-cluster.js';
import { waits } from './outages-fixtures.js';

describe('a wait that begins while the store is away', () => {
  it.each(budget(waits.slice(0, 1), waits))(
    'outlasts the time limit of calls to an embedded store: %s',
    async (_, wait) => {
      const cluster = await StoreCluster.start();
      const { id, store } = cluster.client();
      await cluster.settled(store.get('k'));
      cluster.cut(id);
      const start = store.clock.now();
      store.clock.after(40_000, () => cluster.cut(id, false));
      await cluster.settled(wait(store));
      expect(store.clock.now() - start).toBeGreaterThanOrEqual(40_000);
    },
  );
});
