import { describe, expect, it } from 'vitest';
import { Mutex, Registry } from '../../../src/entries/coordination.js';
import { budget } from '../../support/budget.js';
import { StoreCluster } from './embedded/store-cluster.js';
import { short, waits } from './outages-fixtures.js';

describe('a wait that begins while the store is away', () => {
  it('fails when an embedded store has never answered: its address may be wrong', async () => {
    const cluster = await StoreCluster.start();
    const { id, store } = cluster.client();
    cluster.cut(id);
    await expect(cluster.settled(new Mutex(store, 'a').lock())).rejects.toThrow('openSession had no answer');
  });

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

describe('what is given back while the store is away', () => {
  it('waits no longer than the session of a lock lives', async () => {
    const cluster = await StoreCluster.start();
    const { id, store } = cluster.client();
    const grant = await cluster.settled(new Mutex(store, 'a', short).lock());
    cluster.cut(id);
    const { validUntil } = grant;
    await cluster.settled(grant.release());
    expect(cluster.clock.now()).toBeLessThanOrEqual(validUntil + 10);
  });

  it('waits no longer than the session of a registration lives, and takes to end', async () => {
    const cluster = await StoreCluster.start();
    const { id, store } = cluster.client();
    const registration = await cluster.settled(new Registry(store, short).register('a', { address: '10.0.0.1:80' }));
    cluster.cut(id);
    const began = cluster.clock.now();
    await cluster.settled(registration.deregister());
    expect(cluster.clock.now() - began).toBeLessThanOrEqual(short.ttlMs + 5000);
  });
});
