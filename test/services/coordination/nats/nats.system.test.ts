import { Kvm } from '@nats-io/kv';
import { connect } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectNats, type NatsOptions } from '../../../../src/entries/coordination/nats.ts';
import type { Clock } from '../../../../src/entries/core.ts';
import { countKeys } from '../../../../src/services/coordination/create-store.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startNats } from '../../../support/servers/nats.ts';
import { until } from '../../../support/until.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { testFaults } from '../faults.ts';
import { allStoreCases } from '../store-cases.ts';

describe.runIf(isInstalled('nats'))('a store on NATS', () => {
  let server: Awaited<ReturnType<typeof startNats>>;
  beforeAll(async () => void (server = await startNats()), 60_000);
  afterAll(() => server.stop());

  let buckets = 0;
  const newBucket = (): string => `store-${++buckets}`;
  const urlOf = (port: number): string => `nats://127.0.0.1:${port}`;
  const open = (options: Partial<NatsOptions> = {}) =>
    connectNats({ servers: urlOf(server.port), pollMs: 100, ...options });

  const place = () => {
    const bucket = newBucket();
    return { open: (clock?: Clock) => open({ bucket, ...(clock && { clock }) }) };
  };
  runCases(allStoreCases({ place }), it.concurrent);

  testFaults({
    port: () => server.port,
    open: (port, options) => open({ servers: urlOf(port), bucket: 'faults', ...options }),
    program: (port) => `
      import { connectNats } from './src/entries/coordination/nats.ts';
      const store = await connectNats({ servers: '${urlOf(port)}' });`,
  });

  it.concurrent('uses a bucket that the NATS KV client can read, and purges deleted keys of sessions', async () => {
    const bucket = newBucket();
    await using store = await open({ bucket });
    const connection = await connect({ servers: urlOf(server.port) });
    await store.put('settings/limit', '5');
    await store.put('settings/old', '', { session: await store.openSession({ ttlMs: 20_000 }) });
    await store.delete('settings/old');
    // `@nats-io/kv` has its own, older copy of the connection's type.
    const kv = await new Kvm(connection as never).open(bucket);
    expect((await kv.get('settings.limit'))?.string()).toBe('5');
    await until(async () => (await kv.status()).values === 1);
    await connection.close();
  });

  it.concurrent("deletes a dead owner's key when reading it", async () => {
    const bucket = newBucket();
    await using store = await open({ bucket });
    const silent = await open({ bucket, clock: { now: () => 0, wall: () => 0, after: () => () => {} } });
    const revision = await silent.put('a', 'old', { session: await silent.openSession({ ttlMs: 1000 }) });
    await until(async () => (await store.get('a')) === null);
    expect(await store.put('a', 'new', { ifRevision: 0n })).toBeGreaterThan(revision);
    expect((await store.list('')).entries).toHaveLength(1);
    await silent.close();
  });

  it.concurrent('notifies watches immediately, without waiting for the next poll', async () => {
    const bucket = newBucket();
    await using store = await open({ bucket, pollMs: 86_400_000 });
    await using other = await open({ bucket });
    const events = store.watch('a')[Symbol.asyncIterator]();
    await events.next();
    const next = events.next();
    await store.get('a'); // this round trip ensures that the server has the subscription
    await other.put('a', '1');
    expect((await next).value).toMatchObject({ type: 'put', entry: { key: 'a' } });
  });

  it.concurrent('rejects writes with a `guard` as `not-supported`', async () => {
    await using store = await open({ bucket: newBucket() });
    const guard = { key: 'lock', token: await store.put('lock', '') };
    await expect(store.put('a', '', { guard })).rejects.toMatchObject({ code: 'not-supported' });
  });

  it.concurrent('fails with `unauthorized` when the password is wrong', async () => {
    const guarded = await startNats('--user', 'me', '--pass', 'right');
    const servers = urlOf(guarded.port);
    await expect(open({ servers, username: 'me', password: 'wrong' })).rejects.toMatchObject({ code: 'unauthorized' });
    await (await open({ servers, username: 'me', password: 'right' })).close();
    await guarded.stop();
  });

  it.concurrent.each(['tls://HOST', 'nats://HOST?tls=true'])('refuses a server without TLS at %s', async (address) => {
    const plain = await startNats();
    const opening = open({ servers: address.replace('HOST', `127.0.0.1:${plain.port}`) }).finally(() => plain.stop());
    await expect(opening).rejects.toMatchObject({ code: 'wrong-server' });
  });

  it.concurrent('rejects invalid `bucket` and `servers` options', async () => {
    await expect(open({ bucket: 'a.b' })).rejects.toMatchObject({ option: 'bucket' });
    await expect(open({ servers: 'nats://me:secret@host' })).rejects.toMatchObject({ option: 'servers' });
  });

  it('brings back no deleted key in a crash, however much was written since', async () => {
    await using store = await open({ bucket: newBucket() });
    const session = await store.openSession({ ttlMs: 60_000 });
    const write = async (keyOf: (n: number) => string): Promise<void> => {
      for (let n = 0; n < 30; n++) await store.put(keyOf(n), new Uint8Array(400_000));
    };
    for (const key of ['k/ann', 'k/eve', 'k/eve']) await store.put(key, '');
    await write((n) => `lasting/${n}`); // the server never compacts the file with these values
    await store.delete('k/eve');
    await write(() => 'busy'); // but does compact the file with the tombstone
    await store.put('k/lock', '', { session });
    await store.delete('k/lock');
    await until(async () => (await countKeys(store, 'k/'))! <= 2); // the lock's tombstone is gone
    await server.restart();
    await until(async () => (await store.get('k/ann')) !== null);
    expect((await store.list('k/')).entries.map(({ key }) => key)).toEqual(['k/ann']);
  });

  it('keeps entries, sessions, watches and increasing revisions across a server restart', async () => {
    await using store = await open({ bucket: newBucket() });
    const session = await store.openSession({ ttlMs: 20_000 });
    await store.put('a', 'mine', { session });
    const revision = await store.put('b', '');
    await store.delete('b');
    const events = store.watch('')[Symbol.asyncIterator]();
    await events.next();
    await server.restart();
    const next = events.next();
    await until(async () => (await store.put('c', '', { session })) > revision);
    expect((await next).value).toMatchObject({ type: 'put', entry: { key: 'c' } });
    expect((await store.list('')).entries).toHaveLength(2);
  });
});
