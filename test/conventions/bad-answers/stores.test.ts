// The engines of the coordination store, and the parts that read from a store.
import { EventEmitter } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { openConfig, sharedSettings } from 'quorate/config';
import { Mutex, Registry, Settings, unavailableError, type CoordinationStore } from 'quorate/coordination';
import { connectConsul } from 'quorate/coordination/consul';
import { connectEtcd } from 'quorate/coordination/etcd';
import { QuorateError } from 'quorate/core';
import { Fleet } from 'quorate/supervisor';
import { VirtualClock } from 'quorate/testing';
import { RedisConnections } from '../../../src/engines/redis/connections.ts';
import { checkScriptOptions } from '../../../src/engines/redis/script-client.ts';
import { countKeys } from '../../../src/services/coordination/create-store.ts';
import { Bucket } from '../../../src/services/coordination/nats/bucket.ts';
import { firstRowIfAllowed } from '../../../src/services/coordination/postgres/statements.ts';
import { onFakeNats, onFakeZooKeeper } from '../../services/coordination/on-mocks.ts';
import { Owners } from '../../services/coordination/owners.ts';
import { FakeNatsBuckets } from '../../support/servers/fake-nats-buckets.ts';
import { FakeZooKeeper } from '../../support/servers/fake-zookeeper.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { describeFollower, describeReader, failure, latestOf, Source, upTo } from './rules.ts';

/** The reads of a store whose keys are `k/1` and so on, and in which `k/1` holds the number of keys. */
const READS: Readonly<Record<string, (store: CoordinationStore) => Promise<number | undefined>>> = {
  '`get`': async (store) => Number((await store.get('k/1'))?.text ?? 0),
  '`list`': async (store) => (await store.list('k/')).entries.length,
  '`list` with a limit': async (store) => (await store.list('k/', { limit: 5 })).entries.length,
  'the count of keys': (store) => countKeys(store, 'k/'),
};

type Reply = () => Response;

const FROM_PROXIES: Readonly<Record<string, Reply>> = {
  'a 404 without a body': () => new Response('', { status: 404 }),
  'a 200 without a body': () => new Response(''),
  'an empty object': () => Response.json({}),
  'a login page': () => new Response('<html>'),
  'a 403': () => new Response('Forbidden', { status: 403 }),
  'a 502': () => new Response('', { status: 502 }),
};

function consulReply(url: string, count: number): Response {
  const pairs = upTo(count).map((at) => ({ Key: `k/${at}`, Value: btoa(`${count}`), ModifyIndex: 9 }));
  const headers = { 'x-consul-index': '9' };
  if (url.includes('/txn')) return Response.json({ Results: pairs.map((KV) => ({ KV })), Errors: null });
  if (count === 0) return new Response('', { status: 404, headers });
  return Response.json(url.endsWith('&keys') ? pairs.map(({ Key }) => Key) : pairs, { headers });
}

function etcdReply(_url: string, count: number): Response {
  const kvs = upTo(count).map((at) => ({ key: btoa(`k/${at}`), value: btoa(`${count}`), mod_revision: '9' }));
  return Response.json({ header: { revision: '9' }, ...(count > 0 && { kvs, count: `${count}` }) }); // etcd omits empty fields
}

it.each(Object.entries({ 'a 404 page': 404, 'a 502': 502 }))(
  'a Consul session survives %s from a proxy, and ends when Consul says that it is gone',
  async (_, status) => {
    const time = new VirtualTime();
    const renew = vi.fn(() => Response.json([{ ID: 's' }]));
    const fetch = async (url: string) =>
      url.includes('/renew/') ? renew() : url.includes('/kv/') ? consulReply(url, 0) : Response.json({ ID: 's' });
    await using store = await connectConsul({ endpoints: 'a.invalid', fetch, clock: time.clock, onError() {} });
    const { signal } = await store.openSession({ ttlMs: 10_000 });
    for (const renewals of [3, 6]) {
      renew.mockReturnValueOnce(new Response('<html>', { status }));
      await time.until(() => signal.aborted || renew.mock.calls.length >= renewals);
    }
    expect(signal.aborted).toBe(false);
    renew.mockReturnValueOnce(new Response("Session id 's' not found", { status: 404 }));
    await time.until(() => signal.aborted || renew.mock.calls.length > 7);
    expect(signal.aborted).toBe(true);
  },
);

/** Replaces the keys of a store. */
async function fill(store: CoordinationStore, count: number): Promise<void> {
  for (const at of upTo(3)) await (at <= count ? store.put(`k/${at}`, `${count}`) : store.delete(`k/${at}`));
}

for (const [call, read] of Object.entries(READS)) {
  for (const [engine, connect, replyTo] of [
    ['Consul', connectConsul, consulReply],
    ['etcd', connectEtcd, etcdReply],
  ] as const)
    describeReader(`${call} on ${engine}`, {
      bad: FROM_PROXIES,
      error: /^(wrong-server|unauthorized|unavailable)/,
      async open() {
        const [time, source] = [new VirtualTime(), new Source<Reply>()];
        const fetch = async (url: string) => {
          const answer = source.read();
          return typeof answer === 'number' ? replyTo(url, answer) : answer();
        };
        const store = await connect({ endpoints: 'a.invalid', prefix: '', fetch, clock: time.clock, onError() {} });
        onTestFinished(() => store.close());
        return source.giveTo(() => read(store));
      },
    });
}

for (const [call, read] of Object.entries(READS).slice(0, 2)) {
  describeReader(`${call} on ZooKeeper`, {
    bad: {
      'a denied read': failure('NO_AUTH', { code: -102 }),
      'a system error': failure('SYSTEM_ERROR', { code: -1 }),
    },
    error: /^(unauthorized|unavailable|timeout)/,
    async open() {
      const time = new VirtualTime();
      const server = new FakeZooKeeper(time.clock);
      const store = await time.settled(onFakeZooKeeper(server, { callTimeoutMs: 500 }));
      onTestFinished(() => time.settled(store.close()));
      return async (answer) => {
        if (typeof answer === 'number') return time.settled(fill(store, answer).then(() => read(store)));
        const refuse = (_path: string, _watcher: unknown, done: (error: never) => void) =>
          void time.clock.after(10, () => done(answer as never));
        const spies = (['getData', 'getChildren'] as const).map((method) =>
          vi.spyOn(server.clients[0]!, method).mockImplementation(refuse as never),
        );
        return time.settled(read(store)).finally(() => spies.forEach((spy) => spy.mockRestore()));
      };
    },
  });

  describeReader(`${call} on NATS`, {
    bad: {
      'a denied read': failure('Permissions Violation'),
      'a cluster without a leader': failure('JetStream system temporarily unavailable', { code: 10_008, status: 503 }),
    },
    error: /^(unauthorized|unavailable|timeout)/,
    async open() {
      const time = new VirtualTime();
      const server = new FakeNatsBuckets(time.clock);
      const store = await time.settled(onFakeNats(server, { callTimeoutMs: 500 }));
      onTestFinished(() => time.settled(store.close()));
      return async (answer) => {
        if (typeof answer === 'number') return time.settled(fill(store, answer).then(() => read(store)));
        const spy = vi.spyOn(server, 'stream').mockImplementation(() => {
          throw answer;
        });
        return time.settled(read(store)).finally(() => spy.mockRestore());
      };
    },
  });
}

describeReader("Redis's `INFO`, which an ACL may hide,", {
  bad: { 'a lost connection': failure('Connection is closed.'), 'a server that is loading': failure('LOADING data') },
  error: /^unavailable/,
  open() {
    const source = new Source<Error>();
    class Client extends EventEmitter {
      readonly stream = { unref() {} };
      async connect(): Promise<void> {}
      disconnect(): void {}
      async info(): Promise<string> {
        if (source.read() === 0) throw failure('NOPERM no permissions', { name: 'ReplyError' });
        return `${source.read()}`;
      }
    }
    const settings = checkScriptOptions({ url: 'redis://a.invalid', clock: new VirtualClock() });
    const connections = new RedisConnections(Client as never, { ...settings, keys: ['key'], lua: '' } as never);
    onTestFinished(() => connections.close());
    return source.giveTo(async () => Number(await connections.info('memory', new AbortController().signal)));
  },
});

describeReader('opening a NATS bucket, which is created if it is missing,', {
  bad: { 'a cluster without a leader': failure('temporarily unavailable', { code: 10_008 }) },
  error: /temporarily unavailable/,
  open() {
    const source = new Source<Error>();
    const jetStream = new FakeNatsBuckets(new VirtualClock()).connect();
    const { streams } = jetStream.manager;
    const info = streams.info.bind(streams);
    vi.spyOn(streams, 'info').mockImplementation(async (name) => (source.read(), info(name)));
    const add = vi.spyOn(streams, 'add');
    const run = async (_signal: unknown, _outcome: unknown, action: (on: object) => unknown) => action(jetStream);
    const bucket = new Bucket({ run } as never, { name: 'b', replicas: () => 1, maxAgeMs: 0 });
    return source.giveTo(async () => {
      add.mockClear();
      await bucket.open(new AbortController().signal);
      return add.mock.calls.length > 0 ? 0 : source.answer;
    });
  },
});

describeReader("a query of PostgreSQL's system views, which an operator may hide", {
  bad: { 'a lost connection': failure('ECONNRESET'), 'a cancelled statement': failure('canceled', { code: '57014' }) },
  error: /^(unavailable|timeout)/,
  open: () => async (answer) => {
    if (answer instanceof Error) return firstRowIfAllowed(Promise.reject(answer));
    const denied = failure('permission denied', { code: '42501' });
    const rows = answer === 0 ? Promise.reject(denied) : Promise.resolve([{ answer }]);
    return (await firstRowIfAllowed(rows))?.['answer'] ?? 0;
  },
});

const STORE_FAILURES = {
  'an outage': unavailableError('memory', 'it is down'),
  'a denied read': new QuorateError('unauthorized', 'the read is denied'),
};

/**
 * Opens two clients of one store. The reads of `store` throw the errors of `source`, but its writes work, so that a
 * part could act on a failed read.
 */
function openStores() {
  const owners = new Owners();
  const source = new Source<Error>();
  const client = owners.client();
  const store = owners.open({
    get: async (key) => (source.read(), client.get(key)),
    list: async (prefix) => (source.read(), client.list(prefix)),
  });
  return { owners, source, store, writer: owners.open() };
}

describeReader('`Settings.get`', {
  bad: STORE_FAILURES,
  error: /^(unavailable|unauthorized)/,
  open() {
    const { source, store, writer } = openStores();
    const [settings, written] = [store, writer].map((client) => new Settings(client, 'shop', { initial: 0 }));
    return source.giveTo(async () => {
      if (typeof source.answer === 'number' && source.answer > 0) await written!.set(source.answer);
      return (await settings!.get()).value;
    });
  },
});

describeReader('`Settings.set`, which reads the version that it replaces,', {
  bad: STORE_FAILURES,
  error: /^(unavailable|unauthorized)/,
  open() {
    const { store, writer } = openStores();
    const settings = new Settings(store, 'shop', { initial: 0 });
    return async (version) => {
      const stored = JSON.stringify({ version, value: 0, changedAt: 0, note: '' });
      if (version instanceof Error) vi.spyOn(store, 'get').mockRejectedValueOnce(version);
      else if (version > 0) await writer.put('settings/shop/current', stored);
      return (await settings.set(1)).version - 1;
    };
  },
});

describeReader('`openConfig` with shared settings', {
  bad: STORE_FAILURES,
  error: /^invalid-config.*shared settings/s,
  open() {
    const { source, store, writer } = openStores();
    const [settings, written] = [store, writer].map((client) => new Settings<object>(client, 'shop', { initial: {} }));
    const schema = z.object({ workers: z.number().default(0) });
    return source.giveTo(async () => {
      if (typeof source.answer === 'number' && source.answer > 0) await written!.set({ workers: source.answer });
      const sources = [sharedSettings(settings!)];
      await using config = await openConfig({ schema, sources, clock: new VirtualClock(), onError() {} });
      return config.value.workers;
    });
  },
});

describeFollower('`Registry.endpoints`', {
  bad: { 'an outage': STORE_FAILURES['an outage'] },
  error: /^unavailable/,
  open(onError) {
    const owners = new Owners({ onError });
    const { store, cut, mend } = owners.openCuttable();
    const writer = new Registry(owners.open());
    const endpoints = new Registry(store).endpoints('web', { graceMs: 0 });
    onTestFinished(async () => void (await endpoints.return?.()));
    let [latest, registered] = [undefined as (() => readonly unknown[] | undefined) | undefined, 0];
    return async (answer) => {
      if (typeof answer === 'number') {
        while (registered < answer) await writer.register('web', { address: `10.0.0.${++registered}:80` });
        mend();
      } else cut();
      latest ??= latestOf(endpoints);
      await owners.run(10_000, 500);
      return latest()?.length;
    };
  },
});

describeReader('`Fleet.status`', {
  bad: { ...STORE_FAILURES, 'a damaged record of the rollout': '{ "rollout": ' },
  error: /^(unavailable|unauthorized|state-damaged)/,
  open() {
    const { source, store, writer } = openStores();
    const fleet = new Fleet(store, 'shop');
    return async (answer) => {
      source.answer = answer instanceof Error ? answer : 0;
      const text = typeof answer === 'string' ? answer : JSON.stringify({ versions: {}, rollout: { to: answer } });
      await (answer === 0 ? writer.delete('fleets/shop/versions') : writer.put('fleets/shop/versions', text));
      return (await fleet.status()).rollout?.to ?? 0;
    };
  },
});

describe.each(Object.entries(STORE_FAILURES))('during %s that affects only reads', (_, error) => {
  const TTL_MS = 1000;

  it('a lock stays held, and is lost once a read shows that its key was deleted', async () => {
    const { owners, source, store, writer } = openStores();
    const grant = await owners.settled(new Mutex(store, 'a', { ttlMs: TTL_MS }).lock());
    for (const answer of [error, 0, error]) {
      source.answer = answer;
      await owners.run(3 * TTL_MS, 100);
    }
    expect(grant.signal.aborted).toBe(false);
    source.answer = 0;
    await writer.delete(grant.key);
    await owners.run(3 * TTL_MS, 100);
    expect(grant.signal.aborted).toBe(true);
  });

  it('an instance is not registered again, until a read shows that its key was deleted', async () => {
    const { owners, source, store, writer } = openStores();
    const codes: string[] = [];
    const registry = new Registry(store, { ttlMs: TTL_MS, onError: (e) => codes.push((e as QuorateError).code) });
    await owners.settled(registry.register('web', { address: '10.0.0.1:80' }));
    const { entries } = await writer.list('services/');
    for (const answer of [error, 0, error]) {
      source.answer = answer;
      await owners.run(3 * TTL_MS, 100);
    }
    expect((await writer.list('services/')).entries[0]?.revision).toBe(entries[0]!.revision);
    expect(new Set(codes.splice(0))).toEqual(new Set(error.code === 'unavailable' ? [] : [error.code])); // the session reports outages
    source.answer = 0;
    await writer.delete(entries[0]!.key);
    await owners.run(3 * TTL_MS, 100);
    expect([codes, (await writer.list('services/')).entries.length]).toEqual([['not-found'], 1]);
  });
});

it('a Consul session is lost if a proxy answers its renewals with an empty 200', async () => {
  const time = new VirtualTime();
  const fetch = async (url: string) =>
    url.includes('/renew/')
      ? new Response('')
      : url.includes('/kv/')
        ? consulReply(url, 0)
        : Response.json({ ID: 's' });
  await using store = await connectConsul({ endpoints: 'a.invalid', fetch, clock: time.clock, onError() {} });
  const { signal } = await store.openSession({ ttlMs: 10_000 });
  await time.until(() => signal.aborted || time.clock.now() > 20_000);
  expect(signal.reason).toMatchObject({ code: 'session-lost' });
});
