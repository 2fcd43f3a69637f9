import { describe, expect, it } from 'vitest';
import {
  Barrier,
  createStore,
  IdBlocks,
  Mutex,
  NodeNumbers,
  Registry,
  SessionLostError,
  Settings,
  Tasks,
  unavailableError,
  type CoordinationStore,
  type StoreEngine,
} from '../../../../src/entries/coordination.js';
import { Owners } from '../owners.js';

/** A store whose first `put` of a key with this part gets no answer. `meanwhile` decides what has happened. */
function losingPut(
  owners: Owners,
  part: string,
  meanwhile: (put: () => Promise<bigint>) => Promise<unknown>,
): CoordinationStore {
  const engine = owners.client();
  let isLost = false;
  return owners.open({
    async put(...args) {
      if (isLost || !args[0].includes(part)) return engine.put(...args);
      isLost = true;
      await meanwhile(() => engine.put(...args));
      throw unavailableError('memory', 'the answer was lost');
    },
  });
}

describe('after a write without an answer', () => {
  it('a task counts as new if that write has added it', async () => {
    const owners = new Owners();
    const store = losingPut(owners, '/tasks/a', (put) => put());
    expect(await owners.settled(new Tasks(store, 'jobs').add('a', 1))).toBe(true);
  });

  it('a task does not count as new if another process has added it', async () => {
    const owners = new Owners();
    const other = new Tasks(owners.open(), 'jobs');
    const store = losingPut(owners, '/tasks/a', () => other.add('a', 2));
    expect(await owners.settled(new Tasks(store, 'jobs').add('a', 1))).toBe(false);
    expect(await other.get('a')).toMatchObject({ input: 2 });
  });

  it('a number is not taken for its own if another process with the same name has it', async () => {
    const owners = new Owners();
    const take = (store: CoordinationStore) => new NodeNumbers(store, 'a', { owner: 'web' }).take();
    const store = losingPut(owners, 'numbers/', () => take(owners.open()));
    expect((await owners.settled(take(store))).number).toBe(1);
  });

  it.each([
    ['its own is removed', 0],
    ["another's stays", 1],
  ])('a number that is given up leaves no key: %s', async (_, left) => {
    const [owners, stop] = [new Owners(), new AbortController()];
    const store = losingPut(owners, 'numbers/', async (put) => {
      await (left === 0 ? put() : new NodeNumbers(owners.open(), 'a').take());
      stop.abort();
    });
    await owners.rejection(new NodeNumbers(store, 'a').take({ signal: stop.signal }));
    await owners.run(50);
    expect((await store.list('')).entries).toHaveLength(left);
  });

  it('settings are not set a second time', async () => {
    const owners = new Owners();
    const settings = new Settings(
      losingPut(owners, 'current', (put) => put()),
      'a',
      { initial: 0 },
    );
    expect(await owners.rejection(settings.set(1))).toMatchObject({ outcome: 'unknown' });
    expect(await settings.get()).toMatchObject({ version: 1, value: 1 });
  });

  it('a barrier opens for one round', async () => {
    const owners = new Owners();
    const barrier = new Barrier(
      losingPut(owners, 'gate', (put) => put()),
      'a',
      2,
    );
    await owners.settled(Promise.all([barrier.wait(), barrier.wait()]));
    expect(await owners.rejection(barrier.wait({ timeoutMs: 500 }))).toMatchObject({ code: 'timeout' });
  });

  it('a release leaves the number alone that another process has taken since', async () => {
    const owners = new Owners();
    const [engine, numbers] = [owners.client(), new NodeNumbers(owners.open(), 'a')];
    const store = owners.open({
      async delete(...args) {
        await engine.delete(...args);
        await numbers.take();
        throw unavailableError('memory', 'the answer was lost');
      },
    });
    await owners.settled((await new NodeNumbers(store, 'a').take()).release());
    expect((await store.list('')).entries).toMatchObject([{ key: 'numbers/a/0' }]);
  });
});

describe('the tenth time', () => {
  it('settings have their history in order, and forget the oldest versions', async () => {
    const settings = new Settings(new Owners().open(), 'a', { initial: 0, historyLimit: 11 });
    for (let value = 1; value <= 14; value++) await settings.set(value);
    expect((await settings.history()).map(({ version }) => version)).toEqual([14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3]);
    await expect(settings.rollback(2)).rejects.toMatchObject({ code: 'not-found' });
    await expect(settings.rollback(10, { ifVersion: 13 })).rejects.toMatchObject({ code: 'conflict' });
    expect(await settings.rollback(10, { note: 'why' })).toMatchObject({ version: 15, value: 10, note: 'why' });
  });

  it('numbers and blocks of ids are still given once, in order', async () => {
    const store = new Owners().open();
    const [numbers, ids] = [new NodeNumbers(store, 'a'), new IdBlocks(store, 'a', { size: 1, first: 0 })];
    for (let at = 0; at < 12; at++) expect([(await numbers.take()).number, await ids.next()]).toEqual([at, at]);
  });

  it('a registration comes back after each outage', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    await new Registry(store, { ttlMs: 1000 }).register('api', { address: 'a:1' });
    const count = async (): Promise<number> => (await new Registry(owners.open()).list('api')).length;
    for (let times = 0; times < 10; times++) {
      cut();
      await owners.clock.run(1500);
      expect(await count()).toBe(0);
      mend();
      await owners.clock.run(3000);
      expect(await count()).toBe(1);
    }
  });

  it('parts of a task keep their order, also beyond one batch', async () => {
    const owners = new Owners();
    const tasks = new Tasks<number, unknown>(owners.open(), 'jobs');
    const inputs = Array.from({ length: 34 }, (_, at) => at);
    await tasks.add('all', -1);
    void tasks.work(async (task) => (task.input >= 0 ? task.input : ((await task.gather()) ?? task.split(inputs))));
    while ((await tasks.get('all'))?.state !== 'done' && owners.clock.now() < 30_000) await owners.run(100);
    expect((await tasks.get('all'))?.result).toEqual(inputs.map((value) => ({ status: 'fulfilled', value })));
  });

  it('tasks are run by their times, however many digits those have', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    const run: unknown[] = [];
    for (const runAt of [10_000, 900, 2000]) await tasks.add(`${runAt}`, null, { runAt });
    void tasks.work(() => void run.push(owners.clock.now()));
    await owners.run(11_000, 50);
    expect(run).toEqual([900, 2000, 10_000]);
  });

  it('a lock pauses between sessions that the engine refuses one after the other', async () => {
    const owners = new Owners();
    let puts = 0;
    const put: StoreEngine['put'] = () => (puts++, Promise.reject(new SessionLostError('it is unknown')));
    const error = await owners.rejection(new Mutex(owners.open({ put }), 'a').lock({ timeoutMs: 3000 }));
    expect(error).toMatchObject({ code: 'timeout', cause: { code: 'session-lost' } });
    expect(puts).toBeLessThan(15);
  });
});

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

it('a reader that is too slow gets a listing in place of the changes that it has missed', async () => {
  const store = new Owners().open();
  const events = store.watch('')[Symbol.asyncIterator]();
  for (let times = 0; times < 2; times++) {
    expect((await events.next()).value).toMatchObject({ type: 'resync', revision: BigInt(times * 1025) });
    for (let count = 0; count < 1025; count++) await store.put('a', '');
  }
  expect((await events.next()).value).toMatchObject({ type: 'resync', revision: 2050n });
});

it('a watch that polls lists at once after each failure, since the engine may have lost its data', async () => {
  const owners = new Owners();
  const { subscribe: _, ...engine } = owners.client();
  const store = createStore({ ...engine, changed: () => Promise.reject(unavailableError('memory', 'it restarts')) });
  const events = store.watch('')[Symbol.asyncIterator]();
  await events.next();
  for (const key of ['a', 'b']) {
    await store.put(key, '');
    expect((await owners.settled(events.next())).value).toMatchObject({ type: 'put', entry: { key } });
  }
});
