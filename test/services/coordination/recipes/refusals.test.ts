import { describe, expect, it } from 'vitest';
import { Mutex, Registry, Settings, Tasks } from '../../../../src/entries/coordination.js';
import { Owners } from '../owners.js';

describe('refused', () => {
  it('is a write with a guard that the engine cannot check, or with conditions of the wrong type', async () => {
    const owners = new Owners();
    const store = owners.open({ caps: { ...owners.client().caps, guards: false } });
    const guard = { key: 'lock', token: 1n };
    await expect(store.put('a', '', { guard })).rejects.toMatchObject({ code: 'not-supported' });
    await expect(store.delete('a', { guard })).rejects.toMatchObject({ code: 'not-supported' });
    for (const options of [{ ifRevision: 1 }, { ifRevision: -1n }, { guard: { key: 'lock', token: '1' } }]) {
      await expect(store.put('a', '', options as never)).rejects.toMatchObject({ code: 'invalid-option' });
    }
  });

  it('is running a task again that was not given up', async () => {
    const tasks = new Tasks(new Owners().open(), 'jobs');
    await tasks.add('a', 1);
    expect([await tasks.retry('a'), await tasks.retry('b'), await tasks.remove('b')]).toEqual([false, false, false]);
  });

  it('is a lock that was released, and a change of a registration that has ended', async () => {
    const store = new Owners().open();
    const grant = await new Mutex(store, 'a').lock();
    await grant.release();
    expect(() => grant.requireHeld()).toThrow(/closed/);
    const registration = await new Registry(store).register('api', { address: 'a:1' });
    await registration.close();
    await expect(registration.drain()).rejects.toMatchObject({ code: 'closed' });
  });

  it('is a registration whose signal has aborted before', async () => {
    const registry = new Registry(new Owners().open());
    const signal = AbortSignal.abort();
    await expect(registry.register('api', { address: 'a:1' }, { signal })).rejects.toBe(signal.reason);
    expect(await registry.list('api')).toEqual([]);
  });

  it('is the cache of settings after an error that is not an outage', async () => {
    const text = JSON.stringify({ version: 1, value: 1, changedAt: 0, note: '' });
    const store = new Owners().open({ get: () => Promise.reject(new TypeError('a bug')) });
    const settings = new Settings(store, 'a', { initial: 0, cache: { load: () => text, save() {} } });
    await expect(settings.get()).rejects.toThrow('a bug');
  });
});
