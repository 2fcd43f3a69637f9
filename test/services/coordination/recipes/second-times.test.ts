import { describe, expect, it } from 'vitest';
import {
  Election,
  Fence,
  IdBlocks,
  lockAll,
  Mutex,
  Registry,
  Semaphore,
  Settings,
  Tasks,
} from '../../../../src/entries/coordination.js';
import { Owners } from '../owners.js';

/** The values that have come so far. */
function collect<Value>(values: AsyncIterable<Value>): Value[] {
  const seen: Value[] = [];
  void (async () => {
    for await (const value of values) seen.push(value);
  })();
  return seen;
}

describe('a fence', () => {
  it('keeps its cluster after a token that names none', () => {
    const fence = new Fence();
    fence.check({ engine: 'etcd', cluster: 'a', token: 1n });
    fence.check({ engine: 'etcd', token: 2n });
    expect(() => fence.check({ engine: 'etcd', cluster: 'b', token: 3n })).toThrow('cannot be compared');
  });

  it('refuses a writer before the latest reader, also after an earlier reader', () => {
    const fence = new Fence();
    for (const token of [9n, 3n]) fence.check({ engine: 'etcd', token, isShared: true });
    expect(() => fence.check({ engine: 'etcd', token: 5n })).toThrow('too old');
  });
});

it('several locks are not held once the last of them is released', async () => {
  const store = new Owners().open();
  const held = await lockAll([new Mutex(store, 'a'), new Mutex(store, 'b')]);
  await held.grants[1]!.release();
  expect(() => held.requireHeld()).toThrow(/closed/);
});

it('a semaphore gives no permit to a waiter whose key is gone', async () => {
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

it('ids are refused when the store has lost only the second block', async () => {
  const store = new Owners().open();
  const ids = new IdBlocks(store, 'a', { size: 10 });
  await ids.take();
  await ids.take();
  await store.put('ids/a', '11');
  await expect(ids.take()).rejects.toMatchObject({ code: 'went-back' });
});

it('an election tells of a new leader that has the name of the one before', async () => {
  const owners = new Owners();
  const election = (): Election => new Election(owners.open(), 'a', { owner: 'web' });
  const first = await election().campaign();
  const [seen, next] = [collect(election().observe()), election().campaign()];
  await owners.run(20);
  await first.release();
  await owners.run(20);
  expect(seen.map((leader) => leader?.token)).toEqual([first.token, (await next).token]);
});

describe('settings', () => {
  it('can be null', async () => {
    const settings = new Settings<number | null>(new Owners().open(), 'a', { initial: 1 });
    await settings.set(null);
    expect(await settings.get()).toMatchObject({ version: 1, value: null });
  });

  it('are told when their versions begin anew', async () => {
    const owners = new Owners();
    const store = owners.open();
    const settings = new Settings(store, 'a', { initial: 0 });
    await settings.set(1);
    const seen = collect(settings.watch());
    await owners.run(20);
    await store.delete('settings/a/current');
    await settings.set(2);
    await owners.run(20);
    expect(seen.map(({ value }) => value)).toEqual([1, 2]);
  });

  it('stay as they were when the store comes back without them', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    const settings = new Settings(store, 'a', { initial: 0 });
    await settings.set(1);
    const seen = collect(settings.watch());
    await owners.run(20);
    cut();
    await owners.open().delete('settings/a/current');
    mend();
    await owners.run(500, 50);
    expect(seen.map(({ value }) => value)).toEqual([1]);
  });
});

describe('a registry', () => {
  it('tells after an outage that an instance has left meanwhile', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    const registration = await new Registry(owners.open()).register('api', { address: 'a:1' });
    const seen = collect(new Registry(store).watch('api'));
    await owners.run(20);
    cut();
    await registration.close();
    mend();
    await owners.run(500, 50);
    expect(seen.map(({ length }) => length)).toEqual([1, 0]);
  });

  it('drops a lost server after its grace, though others change meanwhile', async () => {
    const owners = new Owners();
    const store = owners.open();
    const registry = new Registry(store);
    await store.put('services/api/lost', JSON.stringify({ address: 'a:1' }));
    const seen = collect(registry.endpoints('api', { graceMs: 1000 }));
    await owners.run(20);
    await store.delete('services/api/lost');
    await owners.run(600, 100);
    await registry.register('api', { address: 'b:1' });
    await owners.run(600, 100);
    expect(seen.at(-1)).toEqual([{ node: 'b:1' }]);
  });
});

describe('a task', () => {
  const fail = (): Promise<never> => Promise.reject(new Error('no'));

  it('has all its attempts again when it is retried by hand', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { maxAttempts: 2, retryMs: 10 });
    const attempts: number[] = [];
    await tasks.add('a', 1);
    void tasks.work(({ attempt }) => (attempts.push(attempt), fail()));
    await owners.run(300, 50);
    await tasks.retry('a');
    await owners.run(300, 50);
    expect(attempts).toEqual([1, 2, 1, 2]);
  });

  it('has all its attempts again after its parts', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    await tasks.add('a', 1);
    void tasks.work(async (task) => ((await task.gather()) ? task.attempt : task.split([])));
    await owners.run(300, 50);
    expect(await tasks.get('a')).toMatchObject({ state: 'done', result: 1 });
  });

  it('goes on when one of its parts was removed', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    await tasks.add('a', 1);
    void tasks.work(async (task) => {
      const parts = await task.gather();
      if (parts !== null) return parts.map(({ status }) => status);
      await task.split([1]);
      return tasks.remove('a/0');
    });
    await owners.run(300, 50);
    expect(await tasks.get('a')).toMatchObject({ state: 'done', result: ['rejected'] });
  });

  it('is split again by the next attempt when it fails after its split', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { retryMs: 10 });
    await tasks.add('a', 1);
    void tasks.work(async (task) => {
      if (task.id !== 'a' || (await task.gather()) !== null) return;
      await task.split([1]);
      if (task.attempt === 1) await fail();
    });
    await owners.run(500, 50);
    expect(await tasks.get('a')).toMatchObject({ state: 'done' });
  });

  it('keeps a checkpoint as it was at the call', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { maxAttempts: 1 });
    await tasks.add('a', 1);
    void tasks.work((task) => {
      const progress = { done: 1 };
      const writing = task.checkpoint(progress);
      progress.done = 2;
      return writing.then(fail);
    });
    await owners.run(100, 50);
    expect(await tasks.get('a')).toMatchObject({ checkpoint: { done: 1 } });
  });

  it('takes no place among the failed ones once it is removed', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { maxAttempts: 1 });
    for (const id of ['a', 'b']) await tasks.add(id, 1);
    void tasks.work(fail);
    await owners.run(200, 50);
    await tasks.remove('a');
    expect(await tasks.failed({ limit: 1 })).toMatchObject([{ id: 'b' }]);
  });
});
