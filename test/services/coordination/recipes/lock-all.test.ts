import { describe, expect, it } from 'vitest';
import { lockAll, Mutex, ReadWriteLock } from '../../../../src/entries/coordination.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { Owners } from '../owners.ts';

describe('lockAll', () => {
  it('does not deadlock when callers list the locks in different orders', async () => {
    const owners = new Owners();
    let moved = 0;
    const move = async (names: readonly string[]): Promise<void> => {
      const store = owners.open();
      const held = await lockAll(names.map((name) => new Mutex(store, name)));
      expect(held.grants.map(({ key }) => key.split('/')[1])).toEqual(names);
      await new Promise<void>((resolve) => void owners.clock.after(100, resolve));
      held.requireHeld();
      moved++;
      await held.release();
    };
    const pairs = [['a', 'b'], ['b', 'a'], ['b', 'c'], ['c', 'a'], ['c', 'b', 'a']]; // prettier-ignore
    await owners.settled(Promise.all(pairs.map(move)));
    expect(moved).toBe(5);
  });

  it('releases the locks it has acquired when it times out', async () => {
    const owners = new Owners();
    const store = owners.open();
    const locks = ['a', 'b'].map((name) => new Mutex(store, name));
    const other = await locks[1]!.lock();
    const waiting = lockAll(locks, { timeoutMs: 50 });
    await expect(owners.settled(waiting)).rejects.toMatchObject({ code: 'timeout', outcome: 'failed' });
    await owners.run(10);
    expect(await locks[0]!.tryLock()).not.toBeNull();
    await other.release();
  });

  it('reacquires a lock that was lost while it waited for another lock', async () => {
    const owners = new Owners();
    const rival = owners.open();
    const { store, pause, resume } = owners.openPausable();
    const other = await new Mutex(rival, 'b').lock();
    const a = new Mutex(store, 'a', { ttlMs: 1000 });
    const waiting = lockAll([a, new Mutex(store, 'b', { ttlMs: 2000 })]);
    await owners.run(10);
    const lost = await a.holder();
    pause();
    await owners.run(1500);
    resume();
    await other.release();
    const held = await owners.settled(waiting);
    held.requireHeld();
    expect(held.grants[0]!.token).toBeGreaterThan(lost!.token);
    expect((await a.holder())!.token).toBe(held.grants[0]!.token);
  });

  it('rejects duplicate locks, an empty list, and locks from different stores', () => {
    const owners = new Owners();
    const store = owners.open();
    const { read, write } = new ReadWriteLock(store, 'page');
    expect(() => lockAll([read, write])).toThrow(
      'locks is "read-write-locks/page/"; it must be a list without duplicates',
    );
    expect(() => lockAll([])).toThrow('a list of at least one lock');
    expect(() => lockAll([read, new Mutex(owners.open(), 'a')])).toThrow('locks of the same store');
  });
});

it('`requireHeld` on a `lockAll` result throws when only its last grant is released', async () => {
  const store = new Owners().open();
  const held = await lockAll([new Mutex(store, 'a'), new Mutex(store, 'b')]);
  await held.grants[1]!.release();
  expect(() => held.requireHeld()).toThrow(/closed/);
});

it("`requireHeld` on a lost `lockAll` result throws its signal's reason, with the outcome unknown", async () => {
  const owners = new Owners();
  const { store, pause } = owners.openPausable();
  const held = await lockAll([new Mutex(store, 'a', { ttlMs: 60_000 }), new Mutex(store, 'b', { ttlMs: 1000 })]);
  pause();
  await owners.run(1500);
  const thrown = await (async () => held.requireHeld())().catch((error: unknown) => error);
  expect(thrown).toMatchObject({ code: 'session-lost', outcome: 'unknown' });
  expect(thrown).toBe(held.signal.reason);
});

it('`await using` releases all locks acquired by `lockAll`', async () => {
  const store = new Owners().open();
  {
    await using held = await lockAll(['a', 'b', 'c'].map((name) => new Mutex(store, name)));
    held.requireHeld();
  }
  expect((await store.list('')).entries).toEqual([]);
});

it('`lockAll` with `timeoutMs: 0` does not report `unauthorized` as a timeout', async () => {
  const store = new Owners().open({ put: () => Promise.reject(new QuorateError('unauthorized', 'refused')) });
  await expect(lockAll([new Mutex(store, 'a')], { timeoutMs: 0 })).rejects.toMatchObject({ code: 'unauthorized' });
});

it.each(['before', 'after'])(
  '`lockAll` notices at once that its first lock is lost %s it gets the last',
  async (when) => {
    const owners = new Owners();
    const { store, pause, resume } = owners.openPausable();
    const other = await new Mutex(owners.open(), 'b').lock();
    const a = new Mutex(store, 'a', { ttlMs: 1000 });
    const waiting = lockAll([a, new Mutex(store, 'b', { ttlMs: 60_000 })]);
    if (when === 'after') await other.release();
    await owners.run(10);
    pause();
    await owners.run(1500);
    resume();
    await owners.run(100);
    expect((await a.holder()) !== null, 'it has locked `a` again').toBe(when === 'before');
    await other.release();
    expect((await owners.settled(waiting)).signal.aborted).toBe(when === 'after');
  },
);
