import { describe, expect, it } from 'vitest';
import { Mutex, Registry } from '../../../src/entries/coordination.ts';
import { budget } from '../../support/budget.ts';
import { StoreCluster } from './embedded/store-cluster.ts';
import { shortTtl, waits } from './outages-fixtures.ts';

describe('a wait that starts during a store outage', () => {
  it('fails if the embedded store has never responded, since its address may be wrong', async () => {
    const cluster = await StoreCluster.start();
    const { id, store } = cluster.client();
    cluster.cut(id);
    await expect(cluster.settled(new Mutex(store, 'a').lock())).rejects.toThrow('openSession had no answer');
  });

  it.each(budget(waits.slice(0, 1), waits))(
    "keeps waiting beyond the embedded store's call timeout: %s",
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

describe('releasing during a store outage', () => {
  it("`release` returns by the time the lock's session expires", async () => {
    const cluster = await StoreCluster.start();
    const { id, store } = cluster.client();
    const grant = await cluster.settled(new Mutex(store, 'a', shortTtl).lock());
    cluster.cut(id);
    const { validUntil } = grant;
    await cluster.settled(grant.release());
    expect(cluster.clock.now()).toBeLessThanOrEqual(validUntil + 10);
  });

  it('`deregister` returns within the session TTL plus five seconds', async () => {
    const cluster = await StoreCluster.start();
    const { id, store } = cluster.client();
    const registration = await cluster.settled(new Registry(store, shortTtl).register('a', { address: '10.0.0.1:80' }));
    cluster.cut(id);
    const began = cluster.clock.now();
    await cluster.settled(registration.deregister());
    expect(cluster.clock.now() - began).toBeLessThanOrEqual(shortTtl.ttlMs + 5000);
  });
});
