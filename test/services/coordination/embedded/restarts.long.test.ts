import { expect, it } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { Mutex, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { budget } from '../../../support/budget.ts';
import { StoreCluster } from './store-cluster.ts';

/** Tracks the longest gap between two writes, in milliseconds. */
class WriteGaps {
  longestMs = 0;
  #lastAt: number;
  readonly #cluster: StoreCluster;

  constructor(cluster: StoreCluster) {
    this.#cluster = cluster;
    this.#lastAt = cluster.clock.now();
  }

  measure(): void {
    this.longestMs = Math.max(this.longestMs, this.#cluster.clock.now() - this.#lastAt);
  }

  recordWrite(): void {
    this.measure();
    this.#lastAt = this.#cluster.clock.now();
  }
}

/** Writes under a lock in an endless loop. */
async function writeForever(cluster: StoreCluster, store: CoordinationStore, gaps: WriteGaps): Promise<never> {
  const mutex = new Mutex(store, 'count');
  for (;;) {
    await mutex.run(async (guard) => {
      await store.put('count', '', { guard });
      gaps.recordWrite();
    });
    await sleepInBackground(cluster.clock, 50 + 50 * cluster.random());
  }
}

// The 4 s limit allows 1 to 2 s for an election, up to 1 s before a client retries, and 1 s lost on an unresponsive
// member. The seeds are fixed because split votes can take longer with other seeds.
it.each(Array.from({ length: budget(1, 40) }, (_, seed) => seed))(
  'clients write again soon after each restart of the leader (seed %i)',
  async (seed) => {
    const cluster = await StoreCluster.start(seed);
    const gaps = new WriteGaps(cluster);
    const failures: unknown[] = [];
    for (const { store } of [cluster.client(), cluster.client()]) {
      writeForever(cluster, store, gaps).catch((error: unknown) => failures.push(error));
    }
    for (let restart = 0; restart < 3; restart++) {
      const id = cluster.leader!;
      await cluster.kill(id);
      await cluster.clock.run(200 * cluster.random());
      await cluster.open(id, 2000 * cluster.random());
      await cluster.until(() => cluster.leader !== undefined);
      await cluster.clock.run(3000);
    }
    gaps.measure();
    expect(failures).toEqual([]);
    expect(gaps.longestMs).toBeLessThan(4000);
  },
);
