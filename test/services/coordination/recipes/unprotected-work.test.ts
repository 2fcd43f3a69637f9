import { describe, expect, it, vi } from 'vitest';
import { Election, Mutex, Semaphore, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

function* steps(): Generator<number> {
  yield 1;
}

describe('Mutex.run', () => {
  it('refuses a generator function, and leaves the lock free', async () => {
    const mutex = new Mutex(new Owners().open(), 'job');
    await expect(mutex.run(steps)).rejects.toMatchObject({ code: 'invalid-option' });
    expect(await mutex.holder()).toBeNull();
  });

  it('reports a lock that expired while the action blocked the process', async () => {
    const owners = new Owners();
    const { store, pause } = owners.openPausable();
    const onError = vi.fn();
    await new Mutex(store, 'job', { ttlMs: 1000, onError }).run(() => {
      pause();
      owners.clock.advance(1500);
    });
    expect(onError.mock.calls).toMatchObject([[{ code: 'session-lost' }]]);
  });
});

describe("manually deleting a grant's key", () => {
  const options = { ttlMs: 1000 };

  it.each([
    ['lock', (store: CoordinationStore) => new Mutex(store, 'job', options).lock()],
    ['leadership', (store: CoordinationStore) => new Election(store, 'job', options).campaign()],
    ['permit', (store: CoordinationStore) => new Semaphore(store, 'job', 3, options).acquire()],
  ])('revokes the %s with `session-lost`', async (_, take) => {
    const onError = vi.fn();
    const owners = new Owners({ onError });
    const grant = await take(owners.open());
    await owners.open().delete(grant.key);
    await owners.run(3000, 100);
    expect(grant.signal.reason).toMatchObject({ code: 'session-lost' });
    expect(() => grant.requireHeld()).toThrow('was deleted');
    expect(grant.validUntil).toBeLessThan(owners.clock.now());
    expect(onError).toHaveBeenCalledOnce();
  });

  it('is detected with one read per `ttlMs`, and does not affect other locks', async () => {
    const owners = new Owners();
    const store = owners.open();
    const grants = await Promise.all([...'abc'].map((name) => new Mutex(store, name, options).lock()));
    const signals = grants.map(({ signal }) => signal);
    const get = vi.spyOn(store, 'get');
    await store.delete(grants[2]!.key);
    await owners.run(4500, 100);
    expect([signals.map(({ aborted }) => aborted), get.mock.calls.length]).toEqual([[false, false, true], 3]);
  });
});
