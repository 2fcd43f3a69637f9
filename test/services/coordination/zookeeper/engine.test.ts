import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import { Mutex, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { ZooKeeperEngine } from '../../../../src/services/coordination/zookeeper/engine.ts';
import { ZnodePaths } from '../../../../src/services/coordination/zookeeper/paths.ts';
import { FakeZooKeeper } from '../../../support/servers/fake-zookeeper.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';
import { onFakeZooKeeper } from '../on-mocks.ts';
import { keysOf } from '../store-cases.ts';

async function open() {
  const time = new VirtualTime();
  const server = new FakeZooKeeper(time.clock);
  return { time, server, store: await onFakeZooKeeper(server), other: await onFakeZooKeeper(server) };
}

describe.each<[string, (store: CoordinationStore) => Promise<unknown>]>([
  ['written', (store) => store.put('f/a', 'theirs')],
  [
    'deleted and created again',
    (store) =>
      store
        .delete('f/a')
        .then(() => store.list(''))
        .then(() => store.put('f/a', 'theirs')),
  ],
])('a key that is %s just before a commit', (_, interfere) => {
  it.each<[string, string, (store: CoordinationStore, revision: bigint) => Promise<unknown>]>([
    ['a write', 'conflict', (store, ifRevision) => store.put('f/a', 'ours', { ifRevision })],
    ['a deletion', 'conflict', (store, ifRevision) => store.delete('f/a', { ifRevision })],
    ['a guarded write', 'not-held', (store, token) => store.put('b', '', { guard: { key: 'f/a', token } })],
  ])('makes %s fail with `%s`', async (_, code, write) => {
    const { server, store, other } = await open();
    const revision = await store.put('f/a', '');
    server.beforeCommit.push(() => interfere(other));
    await expect(write(store, revision)).rejects.toMatchObject({ code });
    expect((await store.list('')).entries).toMatchObject([{ key: 'f/a', text: 'theirs' }]);
  });
});

it('a put without a session makes the key persistent, even if it races with a session-bound put', async () => {
  const { server, store, other } = await open();
  await store.put('a', '');
  const session = await other.openSession();
  server.beforeCommit.push(() => other.put('a', 'theirs', { session }));
  await store.put('a', 'ours');
  await session.close();
  expect((await store.get('a'))?.text).toBe('ours');
});

it.each<[string, (store: CoordinationStore, revision: bigint) => Promise<unknown>]>([
  ['get', async (store) => (await store.get('a')) !== null],
  ['list', async (store) => (await keysOf(store)).length === 1],
  ['previous', async (store, revision) => (await store.previous('', revision + 1n)) !== null],
  ['delete', (store) => store.delete('a')],
  ['put', async (store, ifRevision) => (await store.put('a', '', { ifRevision })) > ifRevision],
])('%s sees a new key even when connected to a lagging follower', async (_, sees) => {
  const { server, store, other } = await open();
  server.clients[0]!.lag();
  expect(await sees(store, await other.put('a', ''))).toBe(true);
});

it('`untilGone` resolves only when the key is deleted, even on a lagging follower', async () => {
  const { time, server, store, other } = await open();
  server.clients[0]!.lag();
  await other.put('a', '');
  const gone = vi.fn();
  const waiting = store.untilGone('a').then(gone);
  for (const value of ['1', '2', '3']) await time.settled(other.put('a', value));
  expect(gone).not.toHaveBeenCalled();
  await other.delete('a');
  await waiting;
});

describe('a session', () => {
  it('uses the shorter TTL that the server grants, and renews within that TTL', async () => {
    const { time, server, store } = await open();
    server.maxSessionTimeoutMs = 2000;
    const session = await store.openSession({ ttlMs: 60_000 });
    expect(session.validUntil).toBe(1980);
    await store.put('a', '', { session });
    await time.until(() => time.clock.now() >= 700);
    expect(session.validUntil, 'the leader may not know of the first renewal yet').toBe(1980);
    await time.until(() => time.clock.now() >= 7000);
    session.requireValid();
    expect(await keysOf(store)).toEqual(['a']);
  });

  it('is not kept alive by the driver when its owner stops renewing it', async () => {
    const { time, server, other } = await open();
    const silent = await onFakeZooKeeper(server, { clock: new VirtualClock() });
    const session = await silent.openSession({ ttlMs: 2000 });
    await silent.put('a', '', { session });
    time.clock.advance(2000);
    await expect(silent.put('b', '', { session })).rejects.toMatchObject({ code: 'session-lost' });
    expect(await keysOf(other)).toEqual([]);
  });

  it('is lost at the next renewal after the root node is replaced, which changes the cluster id', async () => {
    const { time, server, store } = await open();
    const { signal } = await store.openSession({ ttlMs: 3000 });
    const { cluster } = store;
    time.clock.advance(5);
    server.deleteAll();
    await store.get('a');
    expect(store.cluster).not.toBe(cluster);
    await time.until(() => time.clock.now() > 1100);
    expect(signal.reason).toMatchObject({ code: 'session-lost' });
  });
});

it('a store reconnects each time its own ZooKeeper session expires', async () => {
  const { server, other } = await open();
  for (const key of ['a', 'b', 'c']) {
    server.clients.at(-1)!.expire();
    await other.put(key, '');
  }
  expect(await keysOf(other)).toEqual(['a', 'b', 'c']);
});

it('a store with `user` authenticates every connection, and restricts all its nodes to that user', async () => {
  const server = new FakeZooKeeper(new VirtualClock());
  const store = await onFakeZooKeeper(server, { user: { name: 'ann', password: 'swordfish' } });
  await store.put('a b/c?', '', { session: await store.openSession() });
  expect(server.clients.map(({ credentials }) => credentials)).toEqual(['ann:swordfish', 'ann:swordfish']);
  const own = [...server.tree.nodes].filter(([, { access }]) => access === server.ACL.CREATOR_ALL_ACL);
  expect(own.map(([path]) => path)).toEqual([
    '/apps',
    '/apps/shop',
    '/apps/shop/now',
    '/apps/shop/+a%20b',
    '/apps/shop/+a%20b/=c%3F',
  ]);
});

describe('an empty folder', () => {
  it('is deleted when the lock that used it is released', async () => {
    const { server, store } = await open();
    await new Mutex(store, 'job').run(() => {});
    expect(server.tree.children('/apps/shop/+locks')).toEqual([]);
  });

  it('is deleted an hour after a listing finds it, if it held ordinary keys', async () => {
    const { time, server, store } = await open();
    await store.put('a/b', '');
    await store.delete('a/b');
    const isThere: boolean[] = [];
    for (const ms of [7_200_000, 3_599_999, 1]) {
      time.clock.advance(ms);
      await store.list('');
      isThere.push(server.tree.nodes.has('/apps/shop/+a'));
    }
    expect(isThere).toEqual([true, true, false]);
  });
});

describe('ZooKeeperEngine', () => {
  function openEngine() {
    const clock = new VirtualClock();
    const settings = {
      callTimeoutMs: 1000,
      tls: null,
      user: null,
      servers: 'mock',
      reporter: new Reporter({}),
      report() {},
    };
    const engine = new ZooKeeperEngine({
      ...settings,
      clock,
      library: new FakeZooKeeper(clock),
      paths: new ZnodePaths('/r'),
    });
    onTestFinished(() => engine.close());
    return { clock, engine, signal: new AbortController().signal };
  }

  it('rejects a put for an ended session instead of creating a persistent key', async () => {
    const { engine } = openEngine();
    const { id, end } = await engine.openSession(5000);
    await end();
    await expect(engine.put('a', '', { session: id })).rejects.toMatchObject({ code: 'session-lost' });
  });

  it('notices a write between a listing and its watch', async () => {
    const { clock, engine, signal } = openEngine();
    for (const key of ['a', 'b', 'c']) await engine.put(key, '', {});
    const known = await engine.list('');
    await engine.put('b', 'new', {});
    const woken = vi.fn();
    void engine.changed('', known, signal).then(woken);
    await clock.run(0);
    expect(woken).toHaveBeenCalled();
  });

  it('wakes all watches on the changed folder, and no others', async () => {
    const { clock, engine, signal } = openEngine();
    const woken: string[] = [];
    for (const prefix of ['a/', 'b/', 'a/'])
      void engine.changed(prefix, await engine.list(prefix), signal).then(() => woken.push(prefix));
    await clock.run(0);
    await engine.put('a/x', '', {});
    await clock.run(0);
    expect(woken).toEqual(['a/', 'a/']);
  });

  it('`previous` returns the newest key when given a future revision', async () => {
    const { engine } = openEngine();
    for (const key of ['q/a', 'q/b', 'q/c']) {
      await engine.put(key, '', {});
      expect(await engine.previous('q/', 2n ** 60n)).toMatchObject({ key });
    }
  });
});
