import { describe, expect, it, vi } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import {
  createStore,
  Election,
  lockAll,
  Mutex,
  Semaphore,
  type CoordinationStore,
  type LockOptions,
} from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

describe('a grant', () => {
  it.each(['before', 'after'])(
    'does not abort its signal once released (signal first read %s the release)',
    async (when) => {
      const store = new Owners().open();
      const grant = await new Mutex(store, 'job').lock();
      if (when === 'before') void grant.signal;
      await grant.release();
      await store.close();
      expect(grant.signal.aborted).toBe(false);
    },
  );

  it('has an aborted signal if it was lost before its release', async () => {
    const store = new Owners().open();
    const grant = await new Mutex(store, 'job').lock();
    await store.close();
    await grant.release();
    expect(grant.signal.aborted).toBe(true);
  });

  it('sets `validUntil` to the time of its release', async () => {
    const owners = new Owners();
    const grant = await new Mutex(owners.open(), 'job').lock();
    await grant.release();
    expect(grant.validUntil).toBe(owners.clock.now());
  });

  it('sets `validUntil` to the time when its session ends', async () => {
    const owners = new Owners();
    const store = owners.open();
    const grant = await new Mutex(store, 'job').lock();
    await store.close();
    expect(grant.validUntil).toBe(owners.clock.now());
  });

  it('keeps the id of the cluster that issued its token', async () => {
    const engine = { ...new Owners().client(), cluster: 'first' };
    const grant = await new Mutex(createStore(engine), 'job').lock();
    engine.cluster = 'second';
    expect(JSON.parse(JSON.stringify(grant))).toMatchObject({ cluster: 'first' });
  });
});

describe.each<[string, (store: CoordinationStore, options: LockOptions) => Promise<unknown>]>([
  ['lock', (store, options) => new Mutex(store, 'job').lock(options)],
  ['acquire', (store, options) => new Semaphore(store, 'job', 1).acquire(options)],
  ['campaign', (store, options) => new Election(store, 'job').campaign(options)],
  ['lockAll', (store, options) => lockAll([new Mutex(store, 'a'), new Mutex(store, 'b')], options)],
])('%s with a timeout of 0', (_, take) => {
  async function outcome(owners: Owners, store: CoordinationStore): Promise<unknown> {
    const taking = take(store, { timeoutMs: 0 }).then(
      () => 'taken',
      (error: unknown) => error,
    );
    await owners.run(200);
    return taking;
  }

  it('acquires a free lock even if the store is slow to respond', async () => {
    const owners = new Owners();
    const slow = owners.openIntercepted((call) => sleep(owners.clock, 10).then(call));
    expect(await outcome(owners, slow)).toBe('taken');
  });

  it('times out without a `cause` when another process holds the lock', async () => {
    const owners = new Owners();
    await take(owners.open(), {});
    const error = await outcome(owners, owners.open());
    expect([error, (error as Error).cause]).toMatchObject([{ code: 'timeout', outcome: 'failed' }, undefined]);
  });

  it('times out with the outage as its `cause` when the store is unavailable', async () => {
    const owners = new Owners();
    const { store, cut } = owners.openCuttable();
    cut();
    expect(await outcome(owners, store)).toMatchObject({ code: 'timeout', cause: { code: 'unavailable' } });
  });
});

it('a second release does not make a grant valid for longer', async () => {
  const owners = new Owners();
  const grant = await new Mutex(owners.open(), 'job').lock();
  await grant.release();
  await owners.run(10);
  await grant.release();
  expect(grant.validUntil).toBe(0);
});

it('the loss of a shared session is reported for each grant that is still held', async () => {
  const owners = new Owners();
  const { store, pause, resume } = owners.openPausable();
  const reported = new Set<string>();
  const lock = (name: string) => new Mutex(store, name, { ttlMs: 1000, onError: () => reported.add(name) }).lock();
  const [, released] = await Promise.all(['a', 'b', 'c'].map(lock));
  await released!.release();
  pause();
  await owners.clock.run(2000);
  resume();
  await owners.run(20);
  expect(reported).toEqual(new Set(['a', 'c']));
});

it.each([
  ['before', 'ignores'],
  ['while', 'reports'],
])('a grant that is released %s its session aborts %s the loss', async (when) => {
  const owners = new Owners();
  const { store, pause, resume } = owners.openPausable();
  const onError = vi.fn();
  const first = await new Mutex(store, 'a', { ttlMs: 1000 }).lock();
  first.signal.addEventListener('abort', () => void second.release());
  const second = await new Mutex(store, 'b', { ttlMs: 1000, onError }).lock();
  const { signal } = second;
  if (when === 'before') await second.release();
  pause();
  await owners.run(1500);
  resume();
  await owners.run(10);
  expect([first.signal.aborted, signal.aborted]).toEqual([true, when === 'while']);
  expect(onError.mock.calls).toMatchObject(when === 'while' ? [[{ code: 'session-lost' }]] : []);
});
