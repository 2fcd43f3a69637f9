import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { connectZooKeeper } from '../../bench/peers/zookeeper/connection.ts';
import { loadZooKeeper } from '../../src/services/coordination/zookeeper/load.ts';
import { isInstalled } from '../support/servers/installed.ts';
import { startZooKeeper, type ZooKeeper } from '../support/servers/zookeeper.ts';

describe.runIf(isInstalled('zookeeper'))("the benchmark's ZooKeeper client", () => {
  let server: ZooKeeper;
  const address = (): string => `127.0.0.1:${server.port}`;
  beforeAll(async () => void (server = await startZooKeeper()));
  afterAll(() => server.stop());

  it('creates and updates znodes with pipelined requests, and another client sees the values', async () => {
    const connection = await connectZooKeeper(address());
    const keys = Array.from({ length: 64 }, (_, i) => i);
    for (const round of ['first', 'second'])
      await Promise.all(keys.map((i) => connection.put(`k/${i}`, Buffer.from(`${round} ${i}`))));
    await connection.close();

    const reader = (await loadZooKeeper()).createClient(address(), { sessionTimeout: 10_000, spinDelay: 100 });
    reader.connect();
    onTestFinished(() => reader.close());
    const read = promisify(reader.getData.bind(reader));
    const values = await Promise.all(keys.map((i) => read(`/k-${i}`, undefined)));
    expect(values.map(String)).toEqual(keys.map((i) => `second ${i}`));
  });

  it('rejects a put that the server refuses, so that it is not counted', async () => {
    const connection = await connectZooKeeper(address());
    onTestFinished(() => connection.close());
    await expect(connection.put('no\0path', new Uint8Array(1))).rejects.toThrow('with the error -8');
  });
});
