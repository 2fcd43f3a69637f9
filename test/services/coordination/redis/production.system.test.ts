import { describe, expect, it, onTestFinished } from 'vitest';
import { connectRedis } from '../../../../src/entries/coordination/redis.ts';
import type { Clock } from '../../../../src/entries/core.ts';
import { isThorough } from '../../../support/budget.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRedis, startRedisCluster, startSentinels, untilReplicated } from '../../../support/servers/redis.ts';
import type { RedisServer } from '../../../support/servers/redis.ts';
import { until } from '../../../support/until.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { hasClusters, selectProductionCases } from '../production.ts';

/** The ACL permissions listed in the guide, except the optional ones. */
const PERMISSIONS =
  '~quorate:* +eval +evalsha +time +get +set +hget +hset +hdel +hexists +zadd +zrem +zscore +zrangebylex +zrangebyscore +zlexcount';

const open = (url: string, clock?: Clock) => connectRedis({ url, onError: () => {}, ...(clock && { clock }) });
const fixtureOn = (server: RedisServer, user = '') => ({
  open: (clock?: Clock) => open(`redis://${user}127.0.0.1:${server.port}`, clock),
  remove: () => server.stop(),
});

async function load() {
  const server = await startRedis();
  const requests = async (): Promise<number> =>
    Number(/cmdstat_evalsha:calls=(\d+)/.exec(String(await server.call('INFO', 'commandstats')))?.[1] ?? 0);
  return { ...fixtureOn(server), requests };
}

async function absentStandby() {
  const primary = await startRedis('min-replicas-to-write 1');
  const replica = await startRedis(`replicaof 127.0.0.1 ${primary.port}`);
  await until(async () => (await primary.call('SET', 'ready', '')) === 'OK');
  return {
    ...fixtureOn(primary),
    disrupt: async () => void (await replica.call('REPLICAOF', 'NO', 'ONE')),
    heal: async () => void (await replica.call('REPLICAOF', '127.0.0.1', primary.port)),
    remove: async () => void (await Promise.all([primary.stop(), replica.stop()])),
  };
}

async function promotedStandby() {
  const { primary, replica, hosts, stop } = await startSentinels();
  const disrupt = () => untilReplicated(primary, replica).then(() => primary.stop());
  return { open: () => open(`redis+sentinel://${hosts}/main/2`), disrupt, remove: stop };
}

/** The url names only the node that is killed. */
async function killedLeader() {
  const { primary, replica, stop } = await startRedisCluster();
  let first = primary;
  const disrupt = () => untilReplicated(primary, (first = replica)).then(() => primary.stop());
  return { open: () => open(`redis+cluster://127.0.0.1:${first.port}`), disrupt, remove: stop };
}

async function cutFollower() {
  const { second, replica, stop } = await startRedisCluster();
  return {
    open: () => open(`redis+cluster://127.0.0.1:${replica.port},127.0.0.1:${second.port}`),
    disrupt: () => void replica.process.kill('SIGSTOP'),
    remove: stop,
  };
}

describe.runIf(isInstalled('redis'))(
  'a store on Redis in production',
  { timeout: hasClusters ? 1_800_000 : 120_000 },
  () => {
    const settings = ['maxmemory 100mb', 'appendonly yes', 'timeout 1'];
    const cases = selectProductionCases({
      cutFollower,
      killedLeader,
      absentStandby,
      promotedStandby,
      lostData: () => startRedis().then((server) => ({ ...fixtureOn(server), disrupt: () => server.restart() })),
      leastRights: async () => fixtureOn(await startRedis(`user app on >secret ${PERMISSIONS}`), 'app:secret@'),
      operatorSettings: async () => fixtureOn(await startRedis(...settings)),
      load,
      ttlMs: 2000,
      maxExpiryDelayMs: 2000,
      waiters: 100,
      tasks: 400,
    });
    runCases(cases, it.concurrent);

    it.runIf(isThorough)('follows a sentinel failover even while the old primary still accepts writes', async () => {
      const { primary, replica, sentinels, hosts, stop } = await startSentinels();
      onTestFinished(stop);
      sentinels[0]!.process.kill('SIGSTOP');
      await using store = await open(`redis+sentinel://${hosts}/main`);
      // Prevents the sentinels from demoting the old primary.
      await primary.call('ACL', 'SETUSER', 'default', '-replicaof', '-slaveof', '-client');
      await until(async () => (await sentinels[1]!.call('SENTINEL', 'FAILOVER', 'main')) === 'OK');
      await until(async () => String(await replica.call('ROLE')).startsWith('master'));
      await until(async () => {
        await store.put('after', '');
        return (await replica.call('HEXISTS', 'quorate:entries', 'after')) === 1;
      });
      expect(String(await primary.call('ROLE'))).toMatch(/^master/);
      await expect(open(`redis+sentinel://127.0.0.1:${sentinels[1]!.port}/other`)).rejects.toThrow(
        /no primary "other"/,
      );
    });

    it('keeps writing through a cluster failover and each step of a slot migration', async () => {
      const { primary, second, replica, stop } = await startRedisCluster();
      onTestFinished(stop);
      await using store = await open(`redis+cluster://127.0.0.1:${second.port}`);
      let revision = 0n;
      const write = async (): Promise<void> => void (revision = await store.put('a', '', { ifRevision: revision }));
      await write();
      await replica.call('CLUSTER', 'FAILOVER');
      await until(async () => String(await primary.call('ROLE')).startsWith('slave'));
      await write();
      const keys = (await replica.call('KEYS', '*')) as string[];
      const slot = Number(await replica.call('CLUSTER', 'KEYSLOT', keys[0]!));
      const [from, to] = [String(await replica.call('CLUSTER', 'MYID')), String(await second.call('CLUSTER', 'MYID'))];
      await until(async () => (await second.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', from)) === 'OK');
      await replica.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', to);
      await write();
      await replica.call('MIGRATE', '127.0.0.1', second.port, '', 0, 5000, 'KEYS', ...keys);
      await write();
      for (const node of [second, replica]) await node.call('CLUSTER', 'SETSLOT', slot, 'NODE', to);
      await write();
      expect((await store.list('')).entries).toMatchObject([{ key: 'a', revision }]);
      await expect(open(`redis://127.0.0.1:${second.port}`)).rejects.toThrow(/use redis\+cluster/);
    });
  },
);
