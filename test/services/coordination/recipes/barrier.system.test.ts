import { describe, expect, it } from 'vitest';
import { Barrier } from '../../../../src/entries/coordination.ts';
import { StoreCluster } from '../embedded/store-cluster.ts';

describe('a barrier', () => {
  it.each([300, 700, 1100, 2500])(
    'does not double-count a process that times out during a %i ms partition and retries',
    async (ms) => {
      const cluster = await StoreCluster.start();
      const { id, store } = cluster.client();
      const wait = (timeoutMs: number): Promise<void> => new Barrier(store, 'import', 2).wait({ timeoutMs });
      cluster.clock.after(900, () => cluster.cut(id));
      cluster.clock.after(900 + ms, () => cluster.cut(id, false));
      expect(await cluster.rejection(wait(1000).catch(() => wait(8000)))).toMatchObject({ code: 'timeout' });
    },
  );
});
