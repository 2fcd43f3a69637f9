import { describe, expect, it } from 'vitest';
import {
  Mutex,
  SessionLostError,
  type EngineSession,
  type Grant,
  type StoreEngine,
} from '../../../../src/entries/coordination.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { Owners } from '../owners.ts';

const unavailable = (): Promise<never> => Promise.reject(new QuorateError('unavailable', 'the network is down'));

describe('a mutex', () => {
  it('is held by one process at a time, in request order', async () => {
    const owners = new Owners();
    const held: string[] = [];
    const job = (name: string) => async (grant: Grant) => {
      held.push(`${name} begins`);
      await new Promise<void>((resolve) => void owners.clock.after(100, resolve));
      grant.requireHeld();
      held.push(`${name} ends`);
    };
    const runs: Promise<void>[] = [];
    for (const name of ['a', 'b', 'c']) {
      runs.push(new Mutex(owners.open(), 'job').run(job(name)));
      await owners.clock.run(1);
    }
    await owners.settled(Promise.all(runs));
    expect(held).toEqual(['a begins', 'a ends', 'b begins', 'b ends', 'c begins', 'c ends']);
  });

  it('gives each owner a higher token', async () => {
    const owners = new Owners();
    const mutex = new Mutex(owners.open(), 'job');
    const tokens: bigint[] = [];
    for (let round = 0; round < 3; round++) await mutex.run(({ token }) => void tokens.push(token));
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => (a < b ? -1 : 1)));
  });

  it('is lost by an owner that pauses past its TTL, and `requireHeld` then throws', async () => {
    const owners = new Owners();
    const paused = owners.openPausable();
    const grant = await new Mutex(paused.store, 'job', { ttlMs: 1000 }).lock();
    paused.pause();
    const next = await owners.settled(new Mutex(owners.open(), 'job').lock());
    expect(next.token).toBeGreaterThan(grant.token);
    expect(() => grant.requireHeld()).toThrow(expect.objectContaining({ code: 'session-lost' }));
  });

  it('rejects guarded writes from a former owner', async () => {
    const owners = new Owners();
    const { store, pause } = owners.openPausable();
    const guard = await new Mutex(store, 'job', { ttlMs: 1000 }).lock();
    await store.put('report', 'first', { guard });
    pause();
    await owners.settled(new Mutex(owners.open(), 'job').lock());
    await expect(store.put('report', 'late', { guard })).rejects.toMatchObject({ code: 'not-held', outcome: 'failed' });
  });

  it("removes a waiter's queue entry when the wait times out", async () => {
    const owners = new Owners();
    const store = owners.open();
    const grant = await new Mutex(store, 'job').lock();
    const waiting = new Mutex(store, 'job').lock({ timeoutMs: 50 });
    await expect(owners.settled(waiting)).rejects.toMatchObject({ code: 'timeout', outcome: 'failed' });
    await owners.clock.run(1);
    expect((await store.list('')).entries).toHaveLength(1);
    await grant.release();
    expect((await store.list('')).entries).toHaveLength(0);
  });

  it('stays with its owner when a waiter in the middle of the queue times out', async () => {
    const owners = new Owners();
    const grant = await new Mutex(owners.open(), 'job').lock();
    const between = new Mutex(owners.open(), 'job').lock({ timeoutMs: 50 }).catch(() => {});
    await owners.clock.run(1);
    let isTaken = false;
    const last = new Mutex(owners.open(), 'job').lock().then(() => (isTaken = true));
    await owners.settled(between);
    await owners.clock.run(100);
    expect(isTaken).toBe(false);
    await grant.release();
    expect(await owners.settled(last)).toBe(true);
  });

  it('returns null from `tryLock` while it is held', async () => {
    const owners = new Owners();
    const mutex = new Mutex(owners.open(), 'job');
    const grant = await mutex.tryLock();
    expect(await mutex.tryLock()).toBeNull();
    await grant!.release();
    expect(await mutex.tryLock()).not.toBeNull();
  });

  it('leaves no orphaned queue entry when a response is lost', async () => {
    const owners = new Owners();
    const store = owners.openLosingAnswer();
    const grant = await owners.settled(new Mutex(store, 'job').lock());
    expect((await owners.open().list('')).entries.map(({ revision }) => revision)).toEqual([grant.token]);
  });

  it('is not blocked by an enqueue request that arrives after its sender timed out', async () => {
    const owners = new Owners();
    const engine = owners.client();
    let arrive = (): unknown => null;
    const put: StoreEngine['put'] = (...request) => {
      arrive = () => engine.put(...request);
      return unavailable();
    };
    const waiting = new Mutex(owners.open({ put }), 'job').lock({ timeoutMs: 40 });
    await expect(owners.settled(waiting)).rejects.toMatchObject({ code: 'timeout' });
    await owners.run(1000);
    await arrive();
    const other = new Mutex(owners.open(), 'job');
    expect(await other.holder()).not.toBeNull();
    expect(await owners.settled(other.lock({ timeoutMs: 1000 }))).toBeDefined();
  });

  it('requeues a waiter with one extra write when the engine ends its session', async () => {
    const owners = new Owners();
    const sessions: EngineSession[] = [];
    let requests = 0;
    const { openSession, put } = owners.client();
    const store = owners.open({
      openSession: async (ttlMs) => {
        sessions.push(await openSession(ttlMs));
        return sessions.at(-1)!;
      },
      put: (...request) => {
        requests++;
        return put(...request);
      },
    });
    const first = await new Mutex(owners.open(), 'job').lock();
    const waiting = new Mutex(store, 'job').lock();
    await owners.run(10);
    await sessions[0]!.end();
    await first.release();
    const grant = await owners.settled(waiting);
    expect(await store.get(grant.key)).toMatchObject({ revision: grant.token });
    expect({ requests, sessions: sessions.length }).toEqual({ requests: 3, sessions: 2 });
  });

  it('times out even if the engine never responds', async () => {
    const owners = new Owners();
    const store = owners.open({ openSession: () => new Promise(() => {}) });
    const waiting = new Mutex(store, 'job').lock({ timeoutMs: 50 });
    await expect(owners.settled(waiting)).rejects.toMatchObject({ code: 'timeout', outcome: 'failed' });
  });

  it('shares one session with other mutexes that are locked concurrently', async () => {
    const owners = new Owners();
    const store = owners.open();
    const grants = await Promise.all(['a', 'b', 'c'].map((name) => new Mutex(store, name).lock()));
    expect(new Set(grants.map(({ key }) => /\/([^/]+)-\d+\.$/.exec(key)![1])).size).toBe(1);
  });

  it('reports its current owner through `holder`', async () => {
    const owners = new Owners();
    const mutex = new Mutex(owners.open(), 'job', { owner: 'worker 1' });
    expect(await mutex.holder()).toBeNull();
    const { key, token } = await mutex.lock();
    void new Mutex(owners.open(), 'job', { owner: 'worker 2' }).lock();
    await owners.run(10);
    expect(await mutex.holder()).toEqual({ key, token, owner: 'worker 1' });
  });

  it('treats `a` and `a/b` as independent lock names', async () => {
    const owners = new Owners();
    const store = owners.open();
    await new Mutex(store, 'a/b').lock();
    expect(await new Mutex(store, 'a').tryLock()).not.toBeNull();
  });

  it('rejects an engine without fencing tokens unless `unsafe` is set', () => {
    const owners = new Owners();
    const store = owners.open({ caps: { ...owners.open().caps, fencing: 'none' } });
    expect(() => new Mutex(store, 'job')).toThrow(expect.objectContaining({ code: 'no-fencing' }));
    expect(new Mutex(store, 'job', { unsafe: true })).toBeInstanceOf(Mutex);
  });
});

it('`lock` backs off when the engine keeps rejecting its sessions', async () => {
  const owners = new Owners();
  let puts = 0;
  const put: StoreEngine['put'] = () => (puts++, Promise.reject(new SessionLostError('it is unknown')));
  const error = await owners.rejection(new Mutex(owners.open({ put }), 'a').lock({ timeoutMs: 3000 }));
  expect(error).toMatchObject({ code: 'timeout', cause: { code: 'session-lost' } });
  expect(puts).toBeLessThan(15);
});
