import { jetstreamManager, type StreamAPI, type StreamConfig } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { beforeAll, describe, expect, it } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { connectNats, type NatsOptions } from '../../../../src/entries/coordination/nats.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startNatsWith } from '../../../support/servers/nats.ts';
import { until } from '../../../support/until.ts';
import { renewalClock } from '../renewal-clock.ts';

describe.runIf(isInstalled('nats'))('a NATS store with operator-managed buckets', () => {
  let servers: string;
  let streams: StreamAPI;
  beforeAll(async () => {
    const server = await startNatsWith('');
    servers = `127.0.0.1:${server.port}`;
    const connection = await connect({ servers });
    ({ streams } = await jetstreamManager(connection, { timeout: 60_000 }));
    return () => connection.close().then(() => server.stop());
  });
  const open = (bucket: string, more?: Partial<NatsOptions>) =>
    connectNats({ servers, bucket, callTimeoutMs: 60_000, ...more });
  const create = (name: string, more: Partial<StreamConfig>) =>
    streams.add({ name: `KV_${name}`, subjects: [`$KV.${name}.>`], max_msgs_per_subject: 1, discard: 'new', ...more });

  it('loses its locks when only the entries bucket is deleted', async () => {
    const { clock, ttlMs, renew } = renewalClock();
    const errors: unknown[] = [];
    await using store = await open('deleted', { clock, onError: (error) => void errors.push(error) });
    const grant = await new Mutex(store, 'a', { ttlMs }).lock();
    await streams.delete('KV_deleted');
    await until(() => renew(grant).then(() => grant.signal.aborted));
    expect(errors[0]).toMatchObject({ code: 'went-back' });
  });

  it('warns once if a session bucket uses memory storage', async () => {
    await create('memory_sessions_600', { storage: 'memory', max_age: 600e9 });
    const warnings: string[] = [];
    await using store = await open('memory', { log: (_, message) => void warnings.push(message) });
    for (let n = 0; n < 2; n++) await (await store.openSession({ ttlMs: 600_000 })).close();
    expect(warnings).toEqual([expect.stringContaining('KV_memory_sessions_600 is kept in memory')]);
  });

  it.each(['discard_new_per_subject', 'no_ack'])('refuses a bucket with %s', async (setting) => {
    await create(setting, { [setting]: true });
    await expect(open(setting)).rejects.toThrow(`${setting} turned off`);
  });
});
