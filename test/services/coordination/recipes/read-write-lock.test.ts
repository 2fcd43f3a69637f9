import { describe, expect, it } from 'vitest';
import { Fence, ReadWriteLock } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

const open = (owners: Owners): ReadWriteLock => new ReadWriteLock(owners.open(), 'page');

describe('a read-write lock', () => {
  it('is held by many readers together, or by one writer', async () => {
    const owners = new Owners();
    const [a, b] = [open(owners), open(owners)];
    const readers = [await a.read.lock(), await b.read.lock()];
    expect(await a.write.tryLock()).toBeNull();
    for (const reader of readers) await reader.release();
    const writer = await a.write.tryLock();
    expect(await b.read.tryLock()).toBeNull();
    expect(await b.write.tryLock()).toBeNull();
    await writer!.release();
    expect(await b.read.tryLock()).not.toBeNull();
  });

  it('admits a writer before later readers, and then admits those readers together', async () => {
    const owners = new Owners();
    const reader = await open(owners).read.lock();
    const order: string[] = [];
    const work = (name: string) => async () => {
      order.push(`${name} begins`);
      await new Promise<void>((resolve) => void owners.clock.after(100, resolve));
      order.push(`${name} ends`);
    };
    const runs = [open(owners).write.run(work('writer'))];
    for (const name of ['b', 'c']) {
      await owners.clock.run(1);
      runs.push(open(owners).read.run(work(name)));
    }
    await owners.clock.run(1);
    expect(order).toEqual([]);
    await reader.release();
    await owners.settled(Promise.all(runs));
    expect(order).toEqual(['writer begins', 'writer ends', 'b begins', 'c begins', 'b ends', 'c ends']);
  });

  it('issues tokens that a fence accepts while the lock is held', async () => {
    const owners = new Owners();
    const lock = open(owners);
    const fence = new Fence();
    const [first, second] = [await lock.read.lock(), await lock.read.lock()];
    for (const reader of [second, first, second]) fence.check(reader);
    await Promise.all([first.release(), second.release()]);
    fence.check(await lock.write.lock());
    expect(() => fence.check(second)).toThrow(expect.objectContaining({ code: 'stale-token' }));
  });
});

it.each([
  [true, 1],
  [false, 0],
])('a long wait logs a warning only if this process already holds a read lock (%s)', async (isOwn, count) => {
  const [owners, logged] = [new Owners(), [] as string[]];
  const lock = new ReadWriteLock(owners.open(), 'page', { log: (_, message) => logged.push(message) });
  await (isOwn ? lock : open(owners)).read.lock();
  for (const next of [open(owners).write, lock.read, lock.read]) {
    void next.lock();
    await owners.clock.run(10);
  }
  await owners.clock.run(200_000);
  expect(logged).toHaveLength(count);
});

it.each([0, 200])('the timeout error for a busy lock says "was not acquired within %i ms"', async (timeoutMs) => {
  const owners = new Owners();
  await open(owners).write.lock();
  expect(String(await owners.rejection(open(owners).read.lock({ timeoutMs })))).toContain(
    `was not acquired within ${timeoutMs} ms`,
  );
});
