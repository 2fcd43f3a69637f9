import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { connectZooKeeper, type ZooKeeperOptions } from '../../../../src/entries/coordination/zookeeper.ts';
import { systemClock, type Clock } from '../../../../src/entries/core.ts';
import { type CountedPlace, type DisruptedPlace } from '../../../../src/entries/testing.ts';
import { loadZooKeeper, type Client } from '../../../../src/services/coordination/zookeeper/load.ts';
import { runCommand } from '../../../../src/tools/cli/run.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startZooKeeper, startZooKeeperCluster, statusOf } from '../../../support/servers/zookeeper.ts';
import type { ZooKeeper, ZooKeeperCluster } from '../../../support/servers/zookeeper.ts';
import { until } from '../../../support/until.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { Authority } from '../../../transport/certificates.ts';
import { hasClusters, selectProductionCases } from '../production.ts';

const addressOf = (...servers: readonly ZooKeeper[]): string => servers.map(({ port }) => `127.0.0.1:${port}`).join();

let places = 0;

/** Returns a function that connects clients under one shared root, which is new by default. */
function opener(options: ZooKeeperOptions, root = `/place-${++places}`) {
  const common = { root, callTimeoutMs: 10_000, onError: () => {}, ...options };
  return (clock?: Clock, more?: ZooKeeperOptions) => connectZooKeeper({ ...common, ...(clock && { clock }), ...more });
}

describe.runIf(isInstalled('zookeeper'))('ZooKeeper', { timeout: hasClusters ? 1_800_000 : 120_000 }, () => {
  let cluster: ZooKeeperCluster;
  /** A standalone server with a TLS port and a minimum session timeout of 5 s. */
  let single: ZooKeeper;
  let admin: Client;
  let secure: string;
  let tls: { readonly ca: string; readonly cert: string; readonly key: string; readonly servername: string };

  beforeAll(async () => {
    const { ca, cert, key } = await (await Authority.create('test')).identity('zookeeper');
    const [clientPort, secureClientPort] = await freePorts(2);
    secure = `127.0.0.1:${secureClientPort}`;
    tls = { ca, cert, key, servername: 'zookeeper' };
    const settings = {
      ...{ clientPort, secureClientPort, secureClientPortAddress: '127.0.0.1', minSessionTimeout: 5000 },
      ...{ serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory', 'ssl.hostnameVerification': false },
      ...{ 'ssl.keyStore.location': 'FOLDER/own.pem', 'ssl.trustStore.location': 'FOLDER/ca.pem' },
    };
    single = await startZooKeeper(settings, { 'own.pem': `${key}\n${cert}\n`, 'ca.pem': ca, ca, cert, key });
    if (hasClusters) cluster = await startZooKeeperCluster();
    admin = (await loadZooKeeper()).createClient(addressOf(single), { sessionTimeout: 10_000, spinDelay: 200 });
    admin.addAuthInfo('digest', Buffer.from('team:secret'));
    admin.connect();
  }, 120_000);
  afterAll(() => (admin.close(), Promise.all([cluster?.stop(), single.stop()])));

  const call = (method: string, ...args: unknown[]): Promise<unknown> =>
    Reflect.apply(promisify(Reflect.get(admin, method) as () => void), admin, args) as Promise<unknown>;
  const requests = async (): Promise<number> => Number(await statusOf(single.port, 'Received'));

  function cutFollower(): DisruptedPlace {
    const [first, second, follower] = cluster.servers;
    const open = opener({ servers: addressOf(first!, second!) });
    return {
      open,
      openExposed: () => open(undefined, { servers: addressOf(follower!) }),
      disrupt: () => cluster.silence(true),
      heal: () => cluster.silence(false),
    };
  }

  function killedLeader(): DisruptedPlace {
    const disrupt = async (): Promise<void> => {
      const modes = await Promise.all(cluster.servers.map(({ port }) => statusOf(port, 'Mode')));
      cluster.servers[modes.indexOf('leader')]!.process.kill('SIGKILL');
    };
    return { open: opener({ servers: addressOf(...cluster.servers) }), disrupt };
  }

  async function lostData(): Promise<DisruptedPlace> {
    let server = await startZooKeeper();
    const disrupt = async (): Promise<void> => {
      await server.stop();
      server = await startZooKeeper({ clientPort: server.port });
    };
    return { open: opener({ servers: addressOf(server), callTimeoutMs: 3000 }), disrupt, remove: () => server.stop() };
  }

  /** The user may create, delete, read and write its root, and nothing above. */
  async function leastRights() {
    const { ACL } = await loadZooKeeper();
    const allowing = (permission: number) =>
      ACL.CREATOR_ALL_ACL.map((acl) => Object.create(acl, { permission: { value: permission } }) as object);
    await call('mkdirp', '/teams/shop');
    await call('setACL', '/teams/shop', allowing(0b01111), -1);
    await call('setACL', '/teams', allowing(0b10000), -1);
    return { open: opener({ servers: addressOf(single), username: 'team', password: 'secret' }, '/teams/shop') };
  }

  const operatorSettings = () => ({ open: opener({ servers: secure, tls, username: 'team', password: 'secret' }) });
  const load = (): CountedPlace => ({ open: opener({ servers: addressOf(single) }), requests });

  if (hasClusters)
    it('a client of a partitioned follower considers its lock expired before the server does', async () => {
      const place = cutFollower();
      await using exposed = await place.openExposed!();
      await using other = await place.open();
      const owner = await new Mutex(exposed, 'job', { ttlMs: 6000 }).lock();
      const before = owner.validUntil;
      await until(async () => owner.validUntil !== before);
      await place.disrupt();
      await other.untilGone(owner.key);
      const leftMs = owner.validUntil - systemClock.now();
      await place.heal!();
      expect(leftMs).toBeLessThanOrEqual(0);
    });

  runCases(
    selectProductionCases({
      cutFollower,
      killedLeader,
      lostData,
      leastRights,
      operatorSettings,
      load,
      maxExpiryDelayMs: 1000,
      waiters: 100,
      tasks: 400,
    }),
  );

  it('needs fewer than four requests per write under contention on one key', async () => {
    await using store = await opener({ servers: addressOf(single) })();
    await store.put('hot', '');
    const before = await requests();
    await Promise.all(Array.from({ length: 50 }, () => store.put('hot', '')));
    expect((await requests()) - before).toBeLessThan(50 * 4);
  });

  it("deletes a lock's folder when the lock is released", async () => {
    await using store = await opener({ servers: addressOf(single) }, '/released')();
    await new Mutex(store, 'job').run(() => {});
    expect(await call('getChildren', '/released/+locks')).toEqual([]);
  });

  it('skips and removes empty due-time folders of a task queue when listing', async () => {
    const due = '/left/+tasks/+mails/+due';
    for (let time = 10; time < 40; time++) {
      await call('mkdirp', `${due}/+${time}`);
      await call('setData', `${due}/+${time}`, Buffer.alloc(0), -1);
    }
    await using store = await opener({ servers: addressOf(single) }, '/left')();
    await store.put('tasks/mails/due/50/a', '');
    expect((await store.list('tasks/mails/due/', { limit: 1 })).entries).toMatchObject([
      { key: 'tasks/mails/due/50/a' },
    ]);
    expect(await call('getChildren', due)).toEqual(['+50']);
  });

  it('keeps a recently emptied folder of user keys, since writes may depend on its version', async () => {
    await using store = await opener({ servers: addressOf(single) }, '/kept')();
    await store.put('a/b', '');
    await store.delete('a/b');
    for (let count = 0; count < 2; count++) await store.list('');
    expect(await call('getChildren', '/kept')).toContain('+a');
  });

  it('returns limited listings in key order across folders', async () => {
    await using store = await opener({ servers: addressOf(single) })();
    const keys = ['a', 'a-', 'a/', 'a//b', 'a/b', 'a/b/c', 'a/c', 'a0', 'b/a/a', 'c'];
    for (const key of keys) await store.put(key, '');
    for (let limit = 1; limit <= keys.length; limit++)
      expect((await store.list('', { limit })).entries.map(({ key }) => key)).toEqual(keys.slice(0, limit));
  });

  it('explains why the server certificate is not trusted', async () => {
    const connected = connectZooKeeper({ servers: secure, tls: { ...tls, servername: 'other' }, callTimeoutMs: 3000 });
    await expect(connected).rejects.toThrow(/altnames/);
  });

  it('runs a command under a lock, with TLS and a user in --store', async () => {
    const files = ['ca', 'cert', 'key'].map((name) => `${name}-file=${single.folder}/${name}`).join('&');
    const url = `zookeeper://team:secret@${secure}?servername=zookeeper&prefix=/cli&${files}`;
    const streams = { out: vi.fn(), error: vi.fn() };
    expect(await runCommand(['lock', '--store', url, 'job', '--', 'sh', '-c', 'exit 3'], streams)).toBe(3);
  });
});
