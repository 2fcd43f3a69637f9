import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { connectZooKeeper } from '../../../../src/entries/coordination/zookeeper.ts';
import { Connection } from '../../../../src/services/coordination/zookeeper/connection.ts';
import { loadZooKeeper } from '../../../../src/services/coordination/zookeeper/load.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startZooKeeper, type ZooKeeper } from '../../../support/servers/zookeeper.ts';
import { renewalClock } from '../renewal-clock.ts';

describe.runIf(isInstalled('zookeeper'))('a store on ZooKeeper', () => {
  let server: ZooKeeper;
  beforeAll(async () => void (server = await startZooKeeper({ maxSessionTimeout: 600_000 })));
  afterAll(() => server.stop());
  const at = (root: string) => ({ servers: `127.0.0.1:${server.port}`, root, callTimeoutMs: 60_000, onError() {} });

  async function deleteAll(root: string): Promise<void> {
    const admin = (await loadZooKeeper()).createClient(at(root).servers, { sessionTimeout: 60_000, spinDelay: 200 });
    onTestFinished(() => admin.close());
    admin.connect();
    const call = (method: string, path: string) =>
      Reflect.apply(promisify(Reflect.get(admin, method) as () => void), admin, [path]) as Promise<string[]>;
    async function remove(path: string): Promise<void> {
      for (const child of await call('getChildren', path)) await remove(`${path}/${child}`);
      await call('remove', path);
    }
    await remove(root);
  }

  it.each(['deleted', 'recreated'])('loses its locks when its root is %s', async (how) => {
    const { clock, ttlMs, renew } = renewalClock();
    await using store = await connectZooKeeper({ ...at(`/${how}`), clock });
    const mutex = new Mutex(store, 'a', { ttlMs });
    const lost = await mutex.lock();
    await deleteAll(`/${how}`);
    if (how === 'recreated') await (await connectZooKeeper(at(`/${how}`))).close();
    await renew(lost);
    expect(lost.signal.reason).toMatchObject({ code: 'session-lost' });
    const next = await mutex.lock();
    await renew(next);
    expect(next.signal.aborted).toBe(false);
  });

  it.each(['', 'writers/'])(
    '`previous` in subfolder "%s" needs no more requests when the queue is longer',
    async (rivals) => {
      await using store = await connectZooKeeper(at(`/queues-${rivals.length}`));
      const ask = vi.spyOn(Connection.prototype, 'request');
      onTestFinished(() => ask.mockRestore());
      async function requests(prefix: string, waiters: number): Promise<number> {
        await store.put(`${prefix}owner`, '');
        const { revision } = await store.enqueue(prefix, 'next', '');
        for (let n = 0; n < waiters; n++) await store.put(`${prefix}writers/${n}`, '');
        await store.delete(`${prefix}owner`);
        ask.mockClear();
        expect(await store.previous(prefix + rivals, revision)).toBeNull();
        return ask.mock.calls.length;
      }
      expect(await requests('long/', 20)).toBe(await requests('short/', 2));
    },
  );

  it('finds the previous entry after keys are rewritten, and for a future revision', async () => {
    await using store = await connectZooKeeper(at('/previous'));
    for (const key of ['q/b', 'q/a']) await store.put(key, '');
    const revision = await store.put('q/c', '');
    const both = () => Promise.all([revision, revision + 1000n].map((before) => store.previous('q/', before)));
    expect(await both()).toMatchObject([{ key: 'q/a' }, { key: 'q/c' }]);
    for (const key of ['q/a', 'q/d']) await store.put(key, '');
    expect(await both()).toMatchObject([{ key: 'q/b' }, { key: 'q/d' }]);
  });
});
