import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { CoordinationStore } from '../../../src/entries/coordination.ts';
import { connectConsul } from '../../../src/entries/coordination/consul.ts';
import { connectEtcd } from '../../../src/entries/coordination/etcd.ts';
import { connectNats } from '../../../src/entries/coordination/nats.ts';
import { connectPostgres } from '../../../src/entries/coordination/postgres.ts';
import { connectRedis } from '../../../src/entries/coordination/redis.ts';
import { connectZooKeeper } from '../../../src/entries/coordination/zookeeper.ts';
import type { Clock } from '../../../src/entries/core.ts';
import { WatchRecorder } from '../../../src/tools/testing/conformance/store-fixture.ts';
import { Relay } from '../../support/relay.ts';
import { MIN_TTL_MS, startConsul } from '../../support/servers/consul.ts';
import { startEtcd } from '../../support/servers/etcd.ts';
import { isInstalled, type EngineName } from '../../support/servers/installed.ts';
import { startNats } from '../../support/servers/nats.ts';
import { startPostgres } from '../../support/servers/postgres.ts';
import { startRedis } from '../../support/servers/redis.ts';
import type { EngineServer } from '../../support/servers/server.ts';
import { startZooKeeper } from '../../support/servers/zookeeper.ts';

interface Engine {
  readonly start: () => Promise<EngineServer & { readonly port: number }>;
  /** Connects to the server on a local port. */
  readonly connect: (port: number, clock?: { readonly clock: Clock }) => Promise<CoordinationStore>;
  /** How much data survives when the server is killed and restarted. */
  readonly afterRestart: 'all' | 'nothing';
}

const engines: Readonly<
  Record<Extract<EngineName, 'etcd' | 'zookeeper' | 'redis' | 'consul' | 'nats' | 'postgres'>, Engine>
> = {
  etcd: {
    start: startEtcd,
    connect: (port, clock) => connectEtcd({ endpoints: `http://127.0.0.1:${port}`, ...clock }),
    afterRestart: 'all',
  },
  consul: {
    start: startConsul,
    connect: (port, clock) => connectConsul({ endpoints: `http://127.0.0.1:${port}`, minTtlMs: MIN_TTL_MS, ...clock }),
    afterRestart: 'all',
  },
  zookeeper: {
    start: startZooKeeper,
    connect: (port, clock) => connectZooKeeper({ servers: `127.0.0.1:${port}`, callTimeoutMs: 30_000, ...clock }),
    afterRestart: 'all',
  },
  redis: {
    start: startRedis,
    connect: (port, clock) => connectRedis({ url: `redis://127.0.0.1:${port}`, pollMs: 100, ...clock }),
    afterRestart: 'nothing',
  },
  nats: {
    start: startNats,
    connect: (port, clock) => connectNats({ servers: `nats://127.0.0.1:${port}`, pollMs: 100, ...clock }),
    afterRestart: 'all',
  },
  postgres: {
    start: startPostgres,
    connect: (port, clock) =>
      connectPostgres({ url: `postgres://postgres@127.0.0.1:${port}/postgres`, pollMs: 100, ...clock }),
    afterRestart: 'all',
  },
};

/** The clock of a paused or dead owner: its sessions are never renewed. */
const stoppedClock: Clock = { now: () => 0, wall: () => 0, after: () => () => {} };

for (const [name, engine] of Object.entries(engines)) {
  describe.runIf(isInstalled(name as EngineName))(name, () => testOutcomes(engine));
}

function testOutcomes({ start, connect, afterRestart }: Engine): void {
  let server: Awaited<ReturnType<Engine['start']>>;
  let store: CoordinationStore;
  beforeAll(async () => {
    server = await start();
    store = await connect(server.port);
  });
  afterAll(async () => {
    await store.close();
    await server.stop();
  });

  it('rejects a second create-if-absent with `conflict`', async () => {
    await store.put('twice', '1', { ifRevision: 0n });
    await expect(store.put('twice', '2', { ifRevision: 0n })).rejects.toMatchObject({ code: 'conflict' });
    expect((await store.get('twice'))?.text).toBe('1');
  });

  it('rejects a put with a stale `ifRevision`', async () => {
    const revision = await store.put('stale', '1');
    await store.put('stale', '2');
    await expect(store.put('stale', '3', { ifRevision: revision })).rejects.toMatchObject({ code: 'conflict' });
    expect((await store.get('stale'))?.text).toBe('2');
  });

  it('rejects only session-bound writes from an owner that was paused past its TTL', async () => {
    const owner = await connect(server.port, { clock: stoppedClock });
    const session = await owner.openSession({ ttlMs: 1000 });
    await owner.put('owned', 'by the first', { session });
    await store.untilGone('owned');
    await store.put('owned', 'by the second');
    await expect(owner.put('owned', 'late', { session })).rejects.toMatchObject({ code: 'session-lost' });
    expect((await store.get('owned'))?.text).toBe('by the second');
    await owner.put('owned', 'plain'); // a lock does not prevent unguarded writes
    expect((await store.get('owned'))?.text).toBe('plain');
    await owner.close();
  });

  it('keeps watches and sessions when the connection is cut', async () => {
    await using relay = await Relay.open(server.port);
    const behind = await connect(relay.port);
    const session = await behind.openSession({ ttlMs: 10_000 });
    await behind.put('cut/mine', '', { session });
    const follower = new WatchRecorder(behind.watch('cut/'));
    await follower.until(() => follower.state.has('cut/mine'), 'the first listing');
    relay.cut();
    await store.put('cut/meanwhile', '');
    await follower.until(() => follower.state.has('cut/meanwhile'), 'what was written meanwhile');
    await behind.put('cut/mine', 'again', { session });
    await behind.close();
  });

  it('gives a deleted and recreated key a higher revision', async () => {
    const first = await store.put('again', '');
    await store.delete('again');
    expect(await store.put('again', '')).toBeGreaterThan(first);
  });

  it('round-trips binary values and Unicode keys', async () => {
    const bytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    await store.put('größe/🙂', bytes);
    const { entries } = await store.list('größe/');
    expect(entries.map(({ key }) => key)).toEqual(['größe/🙂']);
    expect(entries[0]!.bytes).toEqual(bytes);
  });

  it(`after a server restart, the data kept is: ${afterRestart}`, async () => {
    const session = await store.openSession({ ttlMs: 20_000 });
    await store.put('kept', '', { session });
    await server.restart();
    const entry = await store.get('kept').catch(() => store.get('kept')); // the connection was cut
    expect(entry === null ? 'nothing' : 'all').toBe(afterRestart);
  });
}
