import { describe, expect, it, vi } from 'vitest';
import { Semaphore } from '../../../../src/entries/coordination.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { Owners } from '../owners.ts';

describe('a semaphore', () => {
  it('grants at most `permits` permits at a time, in request order', async () => {
    const owners = new Owners();
    let held = 0;
    let most = 0;
    const order: number[] = [];
    const runs: Promise<void>[] = [];
    for (let process = 0; process < 7; process++) {
      const use = async (): Promise<void> => {
        order.push(process);
        most = Math.max(most, ++held);
        await new Promise<void>((resolve) => void owners.clock.after(100 - process, resolve));
        held--;
      };
      runs.push(new Semaphore(owners.open(), 'downloads', 3).run(use));
      await owners.clock.run(1);
    }
    await owners.settled(Promise.all(runs));
    expect({ most, order }).toEqual({ most: 3, order: [0, 1, 2, 3, 4, 5, 6] });
  });

  it('returns null from `tryAcquire` when no permit is free', async () => {
    const owners = new Owners();
    const semaphore = new Semaphore(owners.open(), 'downloads', 2);
    const first = await semaphore.tryAcquire();
    expect(await semaphore.tryAcquire()).not.toBeNull();
    expect(await semaphore.tryAcquire()).toBeNull();
    await first!.release();
    expect(await semaphore.tryAcquire()).not.toBeNull();
  });

  it('reclaims the permit of a dead owner', async () => {
    const owners = new Owners();
    const dead = owners.openPausable();
    await new Semaphore(dead.store, 'downloads', 1, { ttlMs: 1000 }).acquire();
    dead.pause();
    const next = new Semaphore(owners.open(), 'downloads', 1).acquire({ timeoutMs: 2000 });
    expect((await owners.settled(next)).isShared).toBe(true);
  });

  it('leaves no keys behind when a wait times out', async () => {
    const owners = new Owners();
    const store = owners.open();
    const permit = await new Semaphore(store, 'downloads', 1).acquire();
    const waiting = [60, 50].map((timeoutMs) => new Semaphore(store, 'downloads', 1).acquire({ timeoutMs }));
    for (const wait of waiting) await expect(owners.settled(wait)).rejects.toMatchObject({ code: 'timeout' });
    await permit.release();
    await owners.clock.run(1);
    expect((await store.list('')).entries).toEqual([]);
  });

  it('rejects a permit count of 0', () => {
    expect(() => new Semaphore(new Owners().open(), 'downloads', 0)).toThrow('permits is 0');
  });
});

it('a semaphore grants no permit to a waiter whose key was deleted', async () => {
  const owners = new Owners();
  const store = owners.open();
  const semaphore = new Semaphore(store, 'a', 1);
  const first = await semaphore.acquire();
  const waiting = semaphore.acquire({ timeoutMs: 500 }).catch((error: unknown) => error);
  await owners.run(20);
  const { entries } = await store.list('semaphores/a/permits/');
  await store.delete(entries.find(({ key }) => key !== first.key)!.key);
  expect(await owners.settled(waiting)).toMatchObject({ code: 'timeout' });
});

it('serves a new call after the store has refused the calls before it', async () => {
  const owners = new Owners();
  const openSession = vi.fn((ttlMs: number) => owners.client().openSession(ttlMs));
  openSession.mockRejectedValueOnce(new QuorateError('forbidden', 'the password is wrong'));
  const semaphore = new Semaphore(owners.open({ openSession }), 'a', 1);
  await expect(semaphore.acquire()).rejects.toThrow('the password is wrong');
  const acquired = vi.fn();
  void semaphore.acquire().then(acquired);
  await owners.run(100);
  expect(acquired).toHaveBeenCalled();
});
