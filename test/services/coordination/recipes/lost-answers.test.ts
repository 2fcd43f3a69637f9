import { describe, expect, it, vi } from 'vitest';
import {
  Barrier,
  Mutex,
  NodeNumbers,
  Settings,
  Tasks,
  unavailableError,
  type CoordinationStore,
} from '../../../../src/entries/coordination.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { Owners } from '../owners.ts';

/**
 * Opens a store that loses the response to the first `put` of a key containing `part`. `meanwhile` decides whether that
 * write is applied, and what else happens.
 */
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

describe("after a write's response is lost", () => {
  it('`Tasks.add` returns true if that write added the task', async () => {
    const owners = new Owners();
    const store = losingPut(owners, '/tasks/a', (put) => put());
    expect(await owners.settled(new Tasks(store, 'jobs').add('a', 1))).toBe(true);
  });

  it('`Tasks.add` returns false if another process added the task', async () => {
    const owners = new Owners();
    const other = new Tasks(owners.open(), 'jobs');
    const store = losingPut(owners, '/tasks/a', () => other.add('a', 2));
    expect(await owners.settled(new Tasks(store, 'jobs').add('a', 1))).toBe(false);
    expect(await other.get('a')).toMatchObject({ input: 2 });
  });

  it('`NodeNumbers.take` skips a number held by another process with the same owner name', async () => {
    const owners = new Owners();
    const take = (store: CoordinationStore) => new NodeNumbers(store, 'a', { owner: 'web' }).take();
    const store = losingPut(owners, 'numbers/', () => take(owners.open()));
    expect((await owners.settled(take(store))).number).toBe(1);
  });

  it.each([
    ['its own key is deleted', 0],
    ["another process's key is kept", 1],
  ])('an aborted `NodeNumbers.take` cleans up: %s', async (_, left) => {
    const [owners, stop] = [new Owners(), new AbortController()];
    const store = losingPut(owners, 'numbers/', async (put) => {
      await (left === 0 ? put() : new NodeNumbers(owners.open(), 'a').take());
      stop.abort();
    });
    await owners.rejection(new NodeNumbers(store, 'a').take({ signal: stop.signal }));
    await owners.run(50);
    expect((await store.list('')).entries).toHaveLength(left);
  });

  it('`Settings.set` does not write a second version', async () => {
    const owners = new Owners();
    const settings = new Settings(
      losingPut(owners, 'current', (put) => put()),
      'a',
      { initial: 0 },
    );
    expect(await owners.rejection(settings.set(1))).toMatchObject({ outcome: 'unknown' });
    expect(await settings.get()).toMatchObject({ version: 1, value: 1 });
  });

  it('a barrier opens for only one round', async () => {
    const owners = new Owners();
    const barrier = new Barrier(
      losingPut(owners, 'gate', (put) => put()),
      'a',
      2,
    );
    await owners.settled(Promise.all([barrier.wait(), barrier.wait()]));
    expect(await owners.rejection(barrier.wait({ timeoutMs: 500 }))).toMatchObject({ code: 'timeout' });
  });

  it('a retried release does not delete a node number that another process now holds', async () => {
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

describe('a lock that is not acquired', () => {
  it.each([new QuorateError('permission-denied', 'no reads'), new TypeError('a bug in the engine')])(
    'leaves no ticket if the read after its write fails with $name',
    async (error) => {
      const owners = new Owners();
      const store = owners.open({ list: () => Promise.reject(error) });
      await owners.rejection(new Mutex(store, 'a').lock());
      await owners.run(100);
      expect((await owners.open().list('')).entries).toEqual([]);
    },
  );

  it('sends no deletions to a store that has refused its ticket as overloaded', async () => {
    const [owners, remove] = [new Owners(), vi.fn()];
    const store = owners.open({ put: () => Promise.reject(new QuorateError('overloaded', 'busy')), delete: remove });
    expect(await owners.rejection(new Mutex(store, 'a').tryLock())).toMatchObject({ code: 'overloaded' });
    await owners.run(1000);
    expect(remove).not.toHaveBeenCalled();
  });
});
