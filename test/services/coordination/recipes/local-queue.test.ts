import { describe, expect, it } from 'vitest';
import { Mutex, ReadWriteLock } from '../../../../src/entries/coordination.ts';
import { LocalLockQueue } from '../../../../src/services/coordination/recipes/local-queue.ts';
import { Owners } from '../owners.ts';

describe('lock waiters in the same process', () => {
  it('share a single queue entry in the store', async () => {
    const owners = new Owners();
    const store = owners.open();
    await new Mutex(owners.open(), 'job').lock();
    for (let n = 0; n < 50; n++) void new Mutex(store, 'job').lock();
    await owners.run(20);
    expect((await store.list('locks/job/')).entries).toHaveLength(2);
  });

  it('acquire the lock in FIFO order, alternating with another process', async () => {
    const owners = new Owners();
    const owner = await new Mutex(owners.open(), 'job').lock();
    const order: string[] = [];
    for (const name of ['a', 'b']) {
      const mutex = new Mutex(owners.open(), 'job');
      for (const n of [1, 2, 3]) void mutex.run(() => order.push(`${name}${n}`));
      await owners.run(10);
    }
    await owner.release();
    await owners.run(200);
    expect(order).toEqual(['a1', 'b1', 'a2', 'b2', 'a3', 'b3']);
  });

  it.each([0, 1])('still acquire the lock when waiter %i times out', async (leaver) => {
    const owners = new Owners();
    const mutex = new Mutex(owners.open(), 'job');
    const owner = await mutex.lock();
    const turns = [0, 1, 2].map((n) =>
      mutex.run(() => n, n === leaver ? { timeoutMs: 10 } : {}).catch(() => 'gave up'),
    );
    await owners.run(30);
    await owner.release();
    await owners.run(50);
    expect(await Promise.all(turns)).toEqual([0, 1, 2].map((n) => (n === leaver ? 'gave up' : n)));
  });

  it('report an outage as the cause of their timeouts, even if only the first waiter hit it', async () => {
    const owners = new Owners();
    const { store, cut } = owners.openCuttable();
    const mutex = new Mutex(store, 'job');
    await mutex.run(() => {});
    cut();
    void mutex.lock();
    const second = mutex.lock({ timeoutMs: 500 }).catch((error: unknown) => error);
    await owners.run(600);
    expect(await second).toMatchObject({ code: 'timeout', cause: { code: 'unavailable' } });
  });

  it('keep a later reader behind an earlier writer', async () => {
    const owners = new Owners();
    const { read, write } = new ReadWriteLock(owners.open(), 'job');
    const owner = await write.lock();
    const order: string[] = [];
    const calls = { r1: read, r2: read, w: write, r3: read };
    for (const [name, lock] of Object.entries(calls)) void lock.run(() => order.push(name));
    await owners.run(10);
    await owner.release();
    await owners.run(100);
    expect(order).toEqual(['r1', 'r2', 'w', 'r3']);
  });

  it('use at most 16 queue entries if they are readers', async () => {
    const owners = new Owners();
    const store = owners.open();
    const { read, write } = new ReadWriteLock(store, 'job');
    await write.lock();
    for (let n = 0; n < 40; n++) void read.lock();
    await owners.run(20);
    expect((await store.list('read-write-locks/job/readers/')).entries).toHaveLength(16);
  });
});

it('`LocalLockQueue` advances when a waiter aborts just as its turn arrives', async () => {
  const line = LocalLockQueue.of(new Map(), 'job');
  const { signal } = new AbortController();
  const impatient = new AbortController();
  const first = Promise.withResolvers<void>();
  const turns = Promise.allSettled([
    line.enter(false, signal, () => first.promise),
    line.enter(false, impatient.signal, async () => 'second'),
    line.enter(false, signal, async () => 'third'),
  ]);
  first.resolve();
  impatient.abort('enough');
  expect(await new Owners().settled(turns)).toMatchObject([{}, { reason: 'enough' }, { value: 'third' }]);
});
