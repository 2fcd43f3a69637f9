import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { onAbort } from '../../../../src/core/waiting/index.ts';
import { Mutex, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { connectEtcd, type EtcdOptions, type Fetch } from '../../../../src/entries/coordination/etcd.ts';
import { systemClock, type Clock } from '../../../../src/entries/core.ts';
import { WatchRecorder } from '../../../../src/tools/testing/conformance/store-fixture.ts';
import { startEtcd } from '../../../support/servers/etcd.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { Network, connectionRefused } from '../network.ts';

describe.runIf(isInstalled('etcd'))('a store on etcd', () => {
  let server: Awaited<ReturnType<typeof startEtcd>>;
  let url = '';
  const stores: CoordinationStore[] = [];
  let places = 0;

  beforeAll(async () => {
    server = await startEtcd();
    url = `http://127.0.0.1:${server.port}`;
  });
  afterAll(async () => {
    await Promise.all(stores.map((store) => store.close()));
    await server.stop();
  });

  /** Connects two clients under one prefix: `store` through a fault-injecting network, and `other` directly. */
  async function connect(options: EtcdOptions = {}) {
    const network = new Network();
    const common = { endpoints: url, prefix: `place-${++places}/` };
    const store = await connectEtcd({ ...common, fetch: network.fetch, ...options });
    const other = await connectEtcd(common);
    stores.push(store, other);
    return { network, store, other };
  }

  async function follow(store: CoordinationStore): Promise<WatchRecorder> {
    const follower = new WatchRecorder(store.watch(''));
    await follower.until(() => follower.events.length > 0, 'the first listing');
    return follower;
  }

  const typesOf = ({ events }: WatchRecorder): string[] => events.map(({ type }) => type);

  async function compact(revision: bigint): Promise<void> {
    const body = JSON.stringify({ revision: String(revision) });
    expect((await fetch(`${url}/v3/kv/compaction`, { method: 'POST', body })).status).toBe(200);
  }

  it('resumes an interrupted watch without missing events', async () => {
    const { network, store, other } = await connect();
    const follower = await follow(store);
    await other.put('a', '1');
    await follower.until(() => follower.state.has('a'), 'the first change');
    network.isDown = true;
    network.cut();
    await other.put('b', '2');
    await other.delete('a');
    network.isDown = false;
    await other.put('c', '3');
    await follower.until(() => follower.state.has('c'), 'the last change');
    expect(typesOf(follower)).toEqual(['resync', 'put', 'put', 'delete', 'put']);
  });

  it('resyncs a watch that missed a deletion at exactly the compacted revision', async () => {
    const { network, store, other } = await connect();
    await other.put('a', '1');
    const follower = await follow(store);
    network.isDown = true;
    network.cut();
    await other.delete('a');
    await compact((await other.list('')).revision);
    network.isDown = false;
    await follower.until(() => !follower.state.has('a'), 'the deletion');
    expect(typesOf(follower)).toEqual(['resync', 'resync']);
  });

  it('resyncs a watch when etcd has lost its data', async () => {
    const empty = await startEtcd();
    try {
      let now = url;
      const network = new Network();
      const fetch: Fetch = (to, init) => network.fetch(to.replace(url, now), init);
      const { store } = await connect({ fetch });
      await store.put('a', '1');
      const follower = await follow(store);
      now = `http://127.0.0.1:${empty.port}`;
      network.cut();
      await follower.until(() => !follower.state.has('a'), 'the listing of the empty store');
      expect(typesOf(follower)).toEqual(['resync', 'resync']);
    } finally {
      await empty.stop();
    }
  });

  it('reopens a watch stream every minute, since a dead connection raises no error', async () => {
    const minutes: (() => void)[] = [];
    const clock: Clock = {
      ...systemClock,
      after: (ms, callback) => (ms === 60_000 ? (minutes.push(callback), () => {}) : systemClock.after(ms, callback)),
    };
    const { network, store, other } = await connect({ clock });
    const follower = await follow(store);
    await other.put('a', '1');
    await follower.until(() => follower.state.has('a'), 'the first change');
    minutes[0]!();
    await other.put('b', '2');
    await follower.until(() => follower.state.has('b'), 'the second change');
    expect(typesOf(follower)).toEqual(['resync', 'put', 'put']);
    expect(network.paths.filter((path) => path === '/v3/watch').length).toBe(minutes.length);
  });

  it('does not retry a write whose response was lost, and reports an unknown outcome', async () => {
    const { network, store, other } = await connect({ endpoints: [url, `${url}/`] });
    network.onAnswer = () => {
      throw new TypeError('terminated');
    };
    await expect(store.put('a', '1')).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
    expect(network.paths.filter((path) => path === '/v3/kv/txn')).toHaveLength(1);
    expect((await other.get('a'))?.text).toBe('1');
  });

  it('retries a read on the next server when the response is lost', async () => {
    const { network, store } = await connect({ endpoints: [url, `${url}/`] });
    let lost = 0;
    network.onAnswer = () => {
      if (lost++ === 0) throw new TypeError('terminated');
    };
    expect(await store.get('a')).toBeNull();
  });

  it('sends a write to the next server when the first refuses connections', async () => {
    const asked: string[] = [];
    const fetch: Fetch = (to, init) => {
      asked.push(new URL(to).hostname);
      const isDown = to.startsWith('http://down');
      return isDown ? Promise.reject(connectionRefused()) : globalThis.fetch(to, init);
    };
    const { store } = await connect({ endpoints: ['http://down', url], fetch });
    await store.put('a', '1');
    expect(asked).toEqual(['down', '127.0.0.1', '127.0.0.1']);
  });

  it('switches to the next server after a timeout', async () => {
    let isHung = false;
    const fetch: Fetch = (to, init) => {
      if (!isHung || !to.startsWith('http://127.0.0.1')) return globalThis.fetch(to.replace('next', '127.0.0.1'), init);
      return new Promise((_, reject) => init.signal!.addEventListener('abort', () => reject(init.signal!.reason)));
    };
    const endpoints = [url, url.replace('127.0.0.1', 'next')];
    const { store } = await connect({ endpoints, fetch, callTimeoutMs: 1000 });
    isHung = true;
    await expect(store.put('a', '1')).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
    await store.put('a', '2');
  });

  it('moves its watches when it switches away from a frozen server', async () => {
    let isFrozen = false;
    const fetch: Fetch = async (to, init) => {
      if (!to.startsWith(`${url}/first`)) return globalThis.fetch(to, init);
      const silence = new Promise<never>((_, reject) => onAbort(init.signal!, () => reject(init.signal!.reason)));
      silence.catch(() => {});
      if (isFrozen) return silence;
      const { body, status } = await globalThis.fetch(to.replace('/first', ''), init);
      const gate = new TransformStream({ transform: (chunk, out) => (isFrozen ? silence : out.enqueue(chunk)) });
      return new Response(body!.pipeThrough(gate), { status });
    };
    const clock: Clock = {
      ...systemClock,
      // Disables the periodic reopening of streams.
      after: (ms, callback) => (ms === 60_000 ? () => {} : systemClock.after(ms, callback)),
    };
    const { store, other } = await connect({ endpoints: [`${url}/first`, url], fetch, clock, callTimeoutMs: 1000 });
    const follower = await follow(store);
    isFrozen = true;
    await other.put('a', '1');
    await expect(store.get('a')).rejects.toMatchObject({ code: 'timeout' });
    await follower.until(() => follower.state.has('a'), 'the change');
    expect(typesOf(follower)).toEqual(['resync', 'put']);
  });

  it('needs one request to acquire an uncontended lock, and one to release it', async () => {
    const { network, store } = await connect();
    const mutex = new Mutex(store, 'job');
    await mutex.run(() => {}); // opens the session
    network.paths.length = 0;
    await mutex.run(() => {});
    expect(network.paths).toEqual(['/v3/kv/txn', '/v3/kv/txn']);
  });

  it('notices at the next renewal that a session was revoked', async () => {
    const { store } = await connect();
    const session = await store.openSession({ ttlMs: 1000 });
    await fetch(`${url}/v3/lease/revoke`, { method: 'POST', body: JSON.stringify({ ID: session.id }) });
    await new Promise((resolve) => session.signal.addEventListener('abort', resolve));
    expect(session.signal.reason).toMatchObject({ code: 'session-lost' });
  });

  it('keeps values, sessions and watches across a server restart', async () => {
    const { store, other } = await connect();
    const follower = await follow(store);
    const session = await store.openSession({ ttlMs: 5000 });
    await store.put('mine', '1', { session });
    await server.restart();
    await other.put('b', '2').catch(() => other.put('b', '2')); // the first attempt may use a closed connection
    await follower.until(() => follower.state.has('b'), 'a change after the start');
    expect(typesOf(follower)).toEqual(['resync', 'put', 'put']);
    expect((await store.get('mine'))?.text).toBe('1');
    session.requireValid();
  });
});
