import { rm } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import type { CoordinationStore } from '../../../../src/entries/coordination.ts';
import { connectZooKeeper, type ZooKeeperOptions } from '../../../../src/entries/coordination/zookeeper.ts';
import { systemClock, type Clock } from '../../../../src/entries/core.ts';
import { createStore } from '../../../../src/services/coordination/create-store.ts';
import { ZooKeeperEngine } from '../../../../src/services/coordination/zookeeper/engine.ts';
import { loadZooKeeper, type ZooKeeperPackage } from '../../../../src/services/coordination/zookeeper/load.ts';
import { ZnodePaths } from '../../../../src/services/coordination/zookeeper/paths.ts';
import { WatchRecorder } from '../../../../src/tools/testing/conformance/store-fixture.ts';
import { Relay } from '../../../support/relay.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startZooKeeper } from '../../../support/servers/zookeeper.ts';
import { until } from '../../../support/until.ts';

describe.runIf(isInstalled('zookeeper'))('a store on ZooKeeper', () => {
  let server: Awaited<ReturnType<typeof startZooKeeper>>;
  let relay: Relay;
  const stores: CoordinationStore[] = [];
  let places = 0;

  beforeAll(async () => {
    server = await startZooKeeper({ maxSessionTimeout: 2000 });
    relay = await Relay.open(server.port);
  });
  afterAll(async () => {
    relay.cut(); // otherwise `close` would wait on stalled connections
    await Promise.all(stores.map((store) => store.close()));
    await relay.close();
    await server.stop();
  });

  /** Connects two clients under one root: `store` through the relay, and `other` directly. */
  async function connect(options: ZooKeeperOptions = {}) {
    const root = `/place-${++places}`;
    const common = { root, callTimeoutMs: 30_000 }; // a busy machine starts Java slowly
    const store = await connectZooKeeper({ ...common, servers: `127.0.0.1:${relay.port}`, ...options });
    const other = await connectZooKeeper({ ...common, servers: `127.0.0.1:${server.port}` });
    stores.push(store, other);
    return { store, other, root };
  }

  async function follow(store: CoordinationStore): Promise<WatchRecorder> {
    const follower = new WatchRecorder(store.watch(''));
    await follower.until(() => follower.events.length > 0, 'the first listing');
    return follower;
  }

  /** Waits for as long as a session lives without renewals. */
  async function untilExpired(other: CoordinationStore, root: string): Promise<void> {
    const stopped: Clock = { now: () => 0, wall: () => 0, after: () => () => {} };
    const silent = await connectZooKeeper({ servers: `127.0.0.1:${server.port}`, root, clock: stopped });
    await silent.put('silent', '', { session: await silent.openSession({ ttlMs: 2000 }) });
    await other.untilGone('silent');
    await silent.close();
  }

  it('keeps watches and sessions after the connection is cut', async () => {
    const { store, other } = await connect();
    const session = await store.openSession({ ttlMs: 2000 });
    await store.put('mine', '1', { session });
    const follower = await follow(store);
    relay.cut();
    await other.put('b', '2');
    await follower.until(() => follower.state.has('b'), 'a change after the cut');
    expect(follower.events.map(({ type }) => type)).toEqual(['resync', 'put']);
    session.requireValid();
    expect((await store.get('mine'))?.text).toBe('1');
  });

  it('reconnects after its ZooKeeper session expired during a network stall', async () => {
    const { store, other, root } = await connect();
    const follower = await follow(store);
    relay.stall();
    await untilExpired(other, root);
    relay.resume();
    await other.put('b', '2');
    await follower.until(() => follower.state.has('b'), 'a change after the silence');
    expect((await store.get('b'))?.text).toBe('2');
  });

  it('replaces a connection that stops responding', async () => {
    // Sessions on this server outlast the call timeout, which must be long enough for a busy machine to connect.
    const patient = await startZooKeeper({ maxSessionTimeout: 60_000 });
    onTestFinished(() => patient.stop());
    const line = await Relay.open(patient.port);
    const store = await connectZooKeeper({ servers: `127.0.0.1:${line.port}`, callTimeoutMs: 2500 });
    onTestFinished(async () => {
      line.cut();
      await store.close();
      await line.close();
    });
    line.freeze();
    await expect(store.put('a', '1')).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
    await store.put('a', '2');
  });

  it('rejects a conditional put if the key is deleted and recreated just before the commit', async () => {
    const { other, root } = await connect();
    const old = await other.put('a', 'old');
    let beforeCommit = async (): Promise<void> => {
      beforeCommit = async () => {};
      await other.delete('a');
      await other.put('a', 'new'); // the new node has the same version as the old node
    };
    const library = withCommitHook(await loadZooKeeper(), () => beforeCommit());
    const servers = `127.0.0.1:${server.port}`;
    const common = {
      paths: new ZnodePaths(root),
      clock: systemClock,
      callTimeoutMs: 5000,
      tls: null,
      user: null,
      report: () => {},
      reporter: new Reporter({}),
    };
    const store = createStore(new ZooKeeperEngine({ ...common, servers, library }));
    stores.push(store);
    await expect(store.put('a', 'lost', { ifRevision: old })).rejects.toMatchObject({ code: 'conflict' });
    expect((await store.get('a'))?.text).toBe('new');
  });

  it('denies other users access to its data', async () => {
    const options = { servers: `127.0.0.1:${server.port}`, root: '/private' };
    const store = await connectZooKeeper({ ...options, username: 'app', password: 'secret' });
    stores.push(store);
    await store.put('a', '1');
    expect((await store.get('a'))?.text).toBe('1');
    for (const user of [{}, { username: 'app', password: 'wrong' }]) {
      await expect(connectZooKeeper({ ...options, ...user })).rejects.toMatchObject({ code: 'unauthorized' });
    }
  });

  it('recovers from a server restart that takes longer than the session timeout', async () => {
    const { store, other } = await connect();
    await other.put('a', '1');
    const follower = await follow(store);
    await server.restart();
    await other.put('b', '2');
    await follower.until(() => follower.state.has('b'), 'a change after the start');
    expect((await store.list('')).entries.map(({ key }) => key)).toEqual(['a', 'b']);
  });

  it('recovers and reports `went-back` after the server loses its data', async () => {
    const servers = `127.0.0.1:${server.port}`;
    const errors: unknown[] = [];
    const onError = (error: unknown): void => void errors.push(error);
    const store = await connectZooKeeper({ servers, root: '/lost/data', callTimeoutMs: 3000, onError });
    stores.push(store);
    for (let n = 0; n < 30; n++) await store.put('a', '1');
    await rm(`${server.folder}/version-2`, { recursive: true });
    await server.restart();
    await until(async () => (await store.put('b', '2')) > 0n);
    expect((await store.list('')).entries.map(({ key }) => key)).toEqual(['b']);
    expect(errors).toContainEqual(expect.objectContaining({ code: 'went-back' }));
  });
});

/** Wraps the driver so that `beforeCommit` runs before each transaction commits. */
function withCommitHook(library: ZooKeeperPackage, beforeCommit: () => Promise<void>): ZooKeeperPackage {
  return {
    ...library,
    createClient(...options) {
      const client = library.createClient(...options);
      const begin = client.transaction.bind(client);
      client.transaction = () => {
        const transaction = begin();
        const commit = transaction.commit.bind(transaction);
        transaction.commit = (done) => void beforeCommit().then(() => commit(done));
        return transaction;
      };
      return client;
    },
  };
}
