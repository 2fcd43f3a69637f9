import { describe, expect, it, vi } from 'vitest';
import {
  Barrier,
  Election,
  lockAll,
  Mutex,
  NodeNumbers,
  ReadWriteLock,
  Registry,
  Semaphore,
  Tasks,
  type CoordinationStore,
} from '../../../../src/entries/coordination.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { Owners } from '../owners.ts';

/** Redis gives the outcome `unknown` if it denies a command in the middle of a script. */
const deny = (): Promise<never> => Promise.reject(new QuorateError('unauthorized', 'denied', { outcome: 'unknown' }));

it.each<[string, (store: CoordinationStore) => Promise<unknown>]>([
  ['Mutex.lock', (store) => new Mutex(store, 'a').lock()],
  ['Mutex.tryLock', (store) => new Mutex(store, 'a').tryLock()],
  ['ReadWriteLock', (store) => new ReadWriteLock(store, 'a').read.lock()],
  ['lockAll', (store) => lockAll([new Mutex(store, 'a'), new Mutex(store, 'b')])],
  ['Semaphore', (store) => new Semaphore(store, 'a', 2).acquire()],
  ['Election', (store) => new Election(store, 'a').run(() => {})],
  ['Barrier', (store) => new Barrier(store, 'a', 2).wait()],
  ['NodeNumbers', (store) => new NodeNumbers(store, 'a').take()],
  ['Registry', (store) => new Registry(store).register('a', { address: 'a:1' })],
  ['Tasks.add', (store) => new Tasks(store, 'a').add('a', 1)],
  ['Tasks.work', (store) => new Tasks(store, 'a').work(() => {})],
])('%s sends no more writes once the store has denied it', async (_, call) => {
  const owners = new Owners();
  const write = vi.fn(deny);
  expect(await owners.rejection(call(owners.open({ put: write, delete: write })))).toMatchObject({
    code: 'unauthorized',
  });
  await owners.run(10);
  write.mockClear();
  await owners.run(10_000, 100);
  expect(write).not.toHaveBeenCalled();
});

describe('while the store denies deletions, the releases of 50 locks', () => {
  async function release() {
    const owners = new Owners();
    const remove = vi.fn<ReturnType<Owners['client']>['delete']>(deny);
    const store = owners.open({ delete: remove });
    const grants = await Promise.all(Array.from({ length: 50 }, (_, name) => new Mutex(store, `${name}`).lock()));
    const released = Promise.all(grants.map((grant) => grant.release()));
    await owners.run(1000);
    return { owners, store, remove, released };
  }

  it('send one request a second', async () => {
    const { owners, remove } = await release();
    remove.mockClear();
    await owners.run(10_000, 100);
    expect(remove).toHaveBeenCalledTimes(10);
  });

  it('free the locks once deletions are allowed again', async () => {
    const { owners, store, remove, released } = await release();
    remove.mockImplementation(owners.client().delete);
    await owners.settled(released);
    expect((await store.list('')).entries).toEqual([]);
  });
});

it('a ticket whose write had an unknown outcome is deleted once the store allows reads and deletions again', async () => {
  const owners = new Owners();
  const good = owners.client();
  let isDenied = false;
  const store = owners.open({
    put: (...args) => good.put(...args).then(() => ((isDenied = true), deny())),
    get: (key) => (isDenied ? deny() : good.get(key)),
    delete: (...args) => (isDenied ? deny() : good.delete(...args)),
  });
  new Mutex(store, 'a').lock().catch(() => {});
  await owners.run(1000);
  expect((await good.list('')).entries).toHaveLength(1);
  isDenied = false;
  await owners.run(10_000, 100);
  expect((await good.list('')).entries).toEqual([]);
});
