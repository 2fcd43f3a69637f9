import { describe, expect, it, onTestFinished } from 'vitest';
import { connectEtcd, type EtcdOptions, type Fetch } from '../../../../src/entries/coordination/etcd.ts';
import { WatchRecorder } from '../../../../src/tools/testing/conformance/store-fixture.ts';
import { enableUsers, ETCD_USER, startEtcd, startEtcdCluster, type EtcdServer } from '../../../support/servers/etcd.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { hasClusters, selectProductionCases } from '../production.ts';

const openOn = (servers: readonly EtcdServer[], options: EtcdOptions = {}) =>
  connectEtcd({ endpoints: servers.map(({ url }) => url), callTimeoutMs: 3000, onError: () => {}, ...options });

const fixtureOn = (server: EtcdServer, options?: EtcdOptions) => ({
  open: (clock?: EtcdOptions['clock']) => openOn([server], { ...options, ...(clock && { clock }) }),
  remove: () => server.stop(),
});

/** The exposed client keeps using the isolated follower until it detects the partition. */
async function cutFollower() {
  const { members, ...cluster } = await startEtcdCluster();
  return {
    open: () => openOn(members.slice(0, 2)),
    openExposed: () => openOn([...members].reverse()),
    disrupt: () => cluster.isolate(members[2]!),
    remove: () => cluster.stop(),
  };
}

async function killedLeader() {
  const { members, ...cluster } = await startEtcdCluster();
  return { open: () => openOn(members), disrupt: () => members[0]!.stop(), remove: () => cluster.stop() };
}

async function lostData() {
  let server = await startEtcd();
  async function disrupt(): Promise<void> {
    await server.stop();
    server = await startEtcd({ ports: server.ports, args: ['--initial-cluster-token', 'another'] });
  }
  return { open: () => openOn([server]), disrupt, remove: () => server.stop() };
}

async function leastRights() {
  const server = await startEtcd();
  await enableUsers(server);
  return fixtureOn(server, ETCD_USER);
}

/** The history is compacted after each write. */
async function operatorSettings() {
  const server = await startEtcd({ args: ['--quota-backend-bytes', '16000000', '--max-txn-ops', '4'] });
  const compacting: Fetch = async (url, init) => {
    const response = await fetch(url, init);
    if (!url.endsWith('/txn')) return response;
    const { header } = (await response.clone().json()) as { header?: { revision: string } };
    // A concurrent write has already compacted this revision.
    await server.post('kv/compaction', { revision: header?.revision }).catch(() => {});
    return response;
  };
  return fixtureOn(server, { fetch: compacting });
}

async function load() {
  let requests = 0;
  const counting: Fetch = (url, init) => (requests++, fetch(url, init));
  return { ...fixtureOn(await startEtcd(), { fetch: counting, callTimeoutMs: 15_000 }), requests: () => requests };
}

describe.runIf(isInstalled('etcd'))('a store on etcd', { timeout: hasClusters ? 1_800_000 : 120_000 }, () => {
  const conditions = { cutFollower, killedLeader, lostData, leastRights, operatorSettings, load };
  runCases(
    selectProductionCases({
      ...conditions,
      ttlMs: 3000,
      maxExpiryDelayMs: 3000,
      waiters: 60,
      tasks: 200,
      timeoutMs: 120_000,
    }),
    it.concurrent,
  );

  it.each(['before', 'after'])(
    'resyncs after etcd is rebuilt with the same cluster id (keys written %s the watch began)',
    async (when) => {
      let server = await startEtcd();
      onTestFinished(() => server.stop());
      let isAway = false;
      await using store = await openOn([server], {
        fetch: (url, init) => (isAway ? Promise.reject(new TypeError('no route')) : fetch(url, init)),
      });
      if (when === 'before') await store.put('old', '');
      const follower = new WatchRecorder(store.watch(''));
      await follower.until(() => follower.events.length > 0, 'the watch to begin');
      if (when === 'after') await store.put('old', '');
      await follower.until(() => follower.state.has('old'), 'the old key');
      isAway = true;
      await server.stop();
      server = await startEtcd({ ports: server.ports });
      for (const key of ['a', 'b']) await server.post('kv/put', { key: btoa(key) });
      isAway = false;
      await follower.until(() => follower.state.has('b'), 'the last key');
      expect([...follower.state.keys()]).toEqual(['a', 'b']);
    },
  );

  it('reports an unknown outcome for a write that exceeds the quota, and still reads and deletes', async () => {
    const server = await startEtcd({ args: ['--quota-backend-bytes', '200000'] });
    onTestFinished(() => server.stop());
    await using store = await openOn([server]);
    await store.put('small', '');
    const filling = store.put('large', new Uint8Array(300_000));
    await expect(filling).rejects.toMatchObject({ outcome: 'unknown', cause: { code: 'store-full' } });
    expect(await store.delete('small')).toBe(true);
    expect(await store.get('small')).toBeNull();
  });
});
