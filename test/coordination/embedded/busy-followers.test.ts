import { describe, expect, it } from 'vitest';
import { withTurns } from '../../virtual-time.js';
import { ids, StoreCluster } from './store-cluster.js';

describe('a follower of a busy store', () => {
  async function start() {
    const cluster = await StoreCluster.start(1, withTurns);
    await cluster.clock.run(5000);
    const leader = cluster.members.get(cluster.leader!)!;
    const follower = cluster.members.get(ids.find((id) => id !== cluster.leader)!)!;
    /** Puts three keys, one each 5 ms. Resolves with how many the follower has then. */
    const write = async (): Promise<number> => {
      const before = follower.contents().revision;
      for (const key of ['a', 'b', 'c']) await Promise.all([leader.put(key, key), cluster.clock.run(5)]);
      return follower.contents().revision - before;
    };
    return { cluster, follower, write };
  }

  it('applies writes together while it has no watch', async () => {
    const { cluster, follower, write } = await start();
    expect(await write()).toBe(1);
    await cluster.clock.run(50);
    expect(follower.contents().keys).toBe(3);
  });

  it('reads the last write without waiting for that', async () => {
    const { cluster, follower, write } = await start();
    await write();
    let text: string | undefined;
    void follower.get('c').then((entry) => (text = entry?.text));
    await cluster.clock.run(5);
    expect(text).toBe('c');
  });

  it('applies each write at once while it has a watch, however long that was quiet', async () => {
    const { cluster, follower, write } = await start();
    void (async () => {
      for await (const _ of follower.watch('other/'));
    })();
    for (const quietMs of [100, 29_000, 100_000]) {
      await cluster.clock.run(quietMs);
      expect(await write()).toBe(3);
    }
  });
});
