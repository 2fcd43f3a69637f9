import { describe, expect, it } from 'vitest';
import { Mutex, Registry, Settings, Tasks } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

describe('invalid calls', () => {
  it('a write rejects an unsupported guard, or conditions of the wrong type', async () => {
    const owners = new Owners();
    const store = owners.open({ caps: { ...owners.client().caps, guards: false } });
    const guard = { key: 'lock', token: 1n };
    await expect(store.put('a', '', { guard })).rejects.toMatchObject({ code: 'not-supported' });
    await expect(store.delete('a', { guard })).rejects.toMatchObject({ code: 'not-supported' });
    for (const options of [{ ifRevision: 1 }, { ifRevision: -1n }, { guard: { key: 'lock', token: '1' } }]) {
      await expect(store.put('a', '', options as never)).rejects.toMatchObject({ code: 'invalid-option' });
    }
  });

  it('`retry` returns false for a task that has not failed, as does `remove` for a missing task', async () => {
    const tasks = new Tasks(new Owners().open(), 'jobs');
    await tasks.add('a', 1);
    expect([await tasks.retry('a'), await tasks.retry('b'), await tasks.remove('b')]).toEqual([false, false, false]);
  });

  it('a released grant and a closed registration throw `closed` when used', async () => {
    const store = new Owners().open();
    const grant = await new Mutex(store, 'a').lock();
    await grant.release();
    expect(() => grant.requireHeld()).toThrow(/closed/);
    const registration = await new Registry(store).register('api', { address: 'a:1' });
    await registration.close();
    await expect(registration.drain()).rejects.toMatchObject({ code: 'closed' });
  });

  it('`register` rejects an already aborted signal and registers nothing', async () => {
    const registry = new Registry(new Owners().open());
    const signal = AbortSignal.abort();
    await expect(registry.register('api', { address: 'a:1' }, { signal })).rejects.toBe(signal.reason);
    expect(await registry.list('api')).toEqual([]);
  });

  it('`Settings.get` does not fall back to its cache for errors other than outages', async () => {
    const text = JSON.stringify({ version: 1, value: 1, changedAt: 0, note: '' });
    const store = new Owners().open({ get: () => Promise.reject(new TypeError('a bug')) });
    const settings = new Settings(store, 'a', { initial: 0, cache: { load: () => text, save() {} } });
    await expect(settings.get()).rejects.toThrow('a bug');
  });
});
