import { inspect } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { connectRedis, type RedisOptions } from '../../../../src/entries/coordination/redis.ts';
import type { Clock } from '../../../../src/entries/core.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRedis } from '../../../support/servers/redis.ts';
import { until } from '../../../support/until.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { testFaults } from '../faults.ts';
import { allStoreCases } from '../store-cases.ts';

describe.runIf(isInstalled('redis'))('a store on Redis', () => {
  let server: Awaited<ReturnType<typeof startRedis>>;
  beforeAll(async () => void (server = await startRedis()), 60_000);
  afterAll(() => server.stop());

  let prefixes = 0;
  const newPrefix = (): string => `store-${++prefixes}:`;
  const urlOf = (port: number): string => `redis://127.0.0.1:${port}`;
  const open = (options: Partial<RedisOptions> = {}) =>
    connectRedis({ url: urlOf(server.port), pollMs: 100, ...options });

  const place = () => {
    const keyPrefix = newPrefix();
    return { open: (clock?: Clock) => open({ keyPrefix, ...(clock && { clock }) }) };
  };
  runCases(allStoreCases({ place }), it.concurrent);

  testFaults({
    port: () => server.port,
    open: (port, options) => open({ url: urlOf(port), keyPrefix: 'faults:', ...options }),
    program: (port) => `
      import { connectRedis } from './src/entries/coordination/redis.ts';
      const store = await connectRedis({ url: '${urlOf(port)}' });`,
  });

  it.concurrent('notifies watches immediately, without waiting for the next poll', async () => {
    const keyPrefix = newPrefix();
    await using store = await open({ keyPrefix, pollMs: 86_400_000 });
    await using other = await open({ keyPrefix });
    const events = store.watch('a')[Symbol.asyncIterator]();
    await events.next();
    const next = events.next();
    const admin = new Redis(server.port, '127.0.0.1');
    await until(async () => (await admin.pubsub('NUMSUB', `${keyPrefix}revision`))[1] === 1);
    admin.disconnect();
    await other.put('a', '1');
    expect((await next).value).toMatchObject({ type: 'put', entry: { key: 'a' } });
  });

  it.concurrent.each(['get', 'put'])('reports a lost write once, at the next %s', async (call) => {
    const keyPrefix = newPrefix();
    const errors: unknown[] = [];
    await using store = await open({ keyPrefix, onError: (error) => errors.push(error) });
    const [kept] = await Promise.all([store.put('a', '1'), store.get('a'), store.put('a', '2')]);
    expect(errors).toEqual([]);
    const admin = new Redis(server.port, '127.0.0.1');
    await admin.set(`${keyPrefix}revision`, `${kept}`);
    admin.disconnect();
    await Promise.all(['b', 'c', 'd'].map(async (key) => (call === 'get' ? store.get(key) : store.put(key, ''))));
    expect(errors).toMatchObject([{ code: 'went-back' }]);
  });

  it.concurrent('requires `unsafe: true` to create a mutex', async () => {
    await using store = await open({ keyPrefix: newPrefix() });
    expect(() => new Mutex(store, 'job')).toThrow(expect.objectContaining({ code: 'no-fencing' }));
    await new Mutex(store, 'job', { unsafe: true }).run(({ requireHeld }) => expect(requireHeld).toBeDefined());
  });

  it.concurrent('fails with `unauthorized` when the user lacks permissions, and hides the password', async () => {
    const admin = new Redis(server.port, '127.0.0.1');
    await admin.acl('SETUSER', 'guest', 'on', 'nopass', '+ping', '+info');
    admin.disconnect();
    const url = `redis://guest:secret@127.0.0.1:${server.port}`;
    const opening = open({ url });
    await expect(opening).rejects.toMatchObject({ code: 'unauthorized' });
    await expect(opening).rejects.not.toThrow(/secret/);
  });

  it.concurrent('rejects invalid options without revealing passwords', async () => {
    const wrong = open({ url: 'http://me:secret@host' });
    await expect(wrong).rejects.toMatchObject({ code: 'invalid-option', option: 'url' });
    await expect(wrong).rejects.not.toThrow(/secret/);
  });

  it.concurrent.each(['sec/ret', 'sec#ret', 'sec?ret', 'sec%ret'])(
    'rejects the unescaped password %s in a URL without revealing it',
    async (password) => {
      const error = await open({ url: `redis://me:${password}@127.0.0.1:${server.port}` }).catch((e: unknown) => e);
      expect(error).toMatchObject({ code: 'invalid-option', option: 'url' });
      expect(inspect(error)).not.toContain(password);
    },
  );

  it.concurrent('fails with `wrong-server` for a database index that does not exist', async () => {
    await expect(open({ url: `${urlOf(server.port)}/99` })).rejects.toMatchObject({ code: 'wrong-server' });
  });

  it('renews sessions while the server is out of memory', async () => {
    await using store = await open({ keyPrefix: newPrefix() });
    const session = await store.openSession({ ttlMs: 3000 });
    const admin = new Redis(server.port, '127.0.0.1');
    await admin.config('SET', 'maxmemory', '1');
    const { validUntil } = session;
    await until(async () => session.validUntil > validUntil || session.signal.aborted);
    await admin.config('SET', 'maxmemory', '0');
    admin.disconnect();
    expect(session.signal.aborted).toBe(false);
  });

  it('detects total data loss after a restart, and keeps revisions increasing', async () => {
    await using store = await open({ keyPrefix: newPrefix() });
    const session = await store.openSession({ ttlMs: 5000 });
    const revision = await store.put('a', 'mine', { session });
    const events = store.watch('')[Symbol.asyncIterator]();
    await events.next();
    await server.restart();
    expect((await events.next()).value).toMatchObject({ type: 'delete', key: 'a' });
    await expect(store.put('a', 'mine', { session })).rejects.toMatchObject({ code: 'session-lost' });
    expect(await store.put('a', 'new')).toBeGreaterThan(revision);
  });
});
