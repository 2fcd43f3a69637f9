import { describe, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { LeastOutstanding } from '../../../../src/entries/balancer.ts';
import { followEndpoints } from '../../../../src/entries/balancer/layers.ts';
import { memoryStore, Registry, unavailableError } from '../../../../src/entries/coordination.ts';
import type { Endpoint } from '../../../../src/entries/health.ts';
import { createStore } from '../../../../src/services/coordination/create-store.ts';
import { Owners } from '../owners.ts';

/** Consumes `source` in the background, into the returned array. */
function collect<List>(source: AsyncIterable<List>): List[] {
  const lists: List[] = [];
  const read = async (): Promise<void> => {
    for await (const list of source) lists.push(list);
  };
  read().catch(() => {});
  return lists;
}

const nodes = (endpoints: readonly Endpoint[] | undefined): (readonly [string, number | undefined])[] =>
  (endpoints ?? []).map(({ node, weight }) => [node, weight]);

describe('a registry', () => {
  it('lists registered instances until they deregister', async () => {
    const owners = new Owners();
    const instance = { address: 'a:1', weight: 2, zone: 'west', version: '1.2', metadata: { team: 'blue' } };
    const registration = await new Registry(owners.open()).register('api', instance);
    const registry = new Registry(owners.open());
    expect(await registry.list('api')).toEqual([{ ...instance, isDraining: false }]);
    expect(await registry.list('ap')).toEqual([]);
    await registration.deregister();
    expect(await registry.list('api')).toEqual([]);
  });

  it('notifies watchers of every change', async () => {
    const owners = new Owners();
    const lists = collect(new Registry(owners.open()).watch('api'));
    await owners.clock.run(1);
    const registration = await new Registry(owners.open()).register('api', { address: 'a:1' });
    await owners.settled(registration.update({ metadata: { load: '7' } }));
    await owners.settled(registration.drain());
    await owners.clock.run(1);
    expect(lists.map((list) => list.map(({ metadata, isDraining }) => [metadata?.['load'], isDraining]))).toEqual([
      [],
      [[undefined, false]],
      [['7', false]],
      [['7', true]],
    ]);
  });

  it('removes an instance whose process died', async () => {
    const owners = new Owners();
    const dying = owners.openPausable();
    await new Registry(dying.store, { ttlMs: 1000 }).register('api', { address: 'a:1' });
    dying.pause();
    await owners.clock.run(1001);
    expect(await new Registry(owners.open()).list('api')).toEqual([]);
  });

  it('re-registers an instance after a partition, including updates made meanwhile', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    const errors: unknown[] = [];
    const registry = new Registry(store, { ttlMs: 1000, onError: (error) => errors.push(error) });
    const registration = await registry.register('api', { address: 'a:1' });
    cut();
    await owners.clock.run(5000);
    expect([registration.isRegistered, errors.length > 0]).toEqual([false, true]);
    const updated = registration.update({ weight: 3 });
    mend();
    await owners.settled(updated);
    expect(await new Registry(owners.open()).list('api')).toMatchObject([{ address: 'a:1', weight: 3 }]);
  });

  it('re-registers an instance after its key is deleted', async () => {
    const owners = new Owners();
    await new Registry(owners.open(), { ttlMs: 1000 }).register('api', { address: 'a:1' });
    const other = owners.open();
    await other.delete((await other.list('')).entries[0]!.key);
    await owners.run(1100);
    expect(await new Registry(other).list('api')).toMatchObject([{ address: 'a:1' }]);
  });

  it('re-registers an instance when its paused process resumes', async () => {
    const owners = new Owners();
    const { store, pause, resume } = owners.openPausable();
    await new Registry(store, { ttlMs: 1000 }).register('api', { address: 'a:1' });
    pause();
    await owners.run(5000);
    expect(await new Registry(owners.open()).list('api')).toEqual([]);
    resume();
    await owners.run(1000);
    expect(await new Registry(owners.open()).list('api')).toMatchObject([{ address: 'a:1' }]);
  });

  it('waits in `register` until the store becomes available', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    cut();
    const registering = new Registry(store).register('api', { address: 'a:1' });
    await owners.clock.run(20_000);
    mend();
    expect((await owners.settled(registering)).isRegistered).toBe(true);
  });

  it('leaves no instance behind when `register` is aborted', async () => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    cut();
    const reason = new Error('enough');
    const controller = new AbortController();
    const registering = new Registry(store).register('api', { address: 'a:1' }, { signal: controller.signal });
    controller.abort(reason);
    await expect(registering).rejects.toBe(reason);
    mend();
    await owners.clock.run(20_000);
    expect(await new Registry(owners.open()).list('api')).toEqual([]);
  });

  it('lists only the newer instance at an address while the older instance drains', async () => {
    const owners = new Owners();
    const former = await new Registry(owners.open()).register('api', { address: 'a:1', version: '1' });
    await new Registry(owners.open()).register('api', { address: 'a:1', version: '2' });
    await owners.settled(former.drain());
    expect(await new Registry(owners.open()).list('api')).toEqual([
      { address: 'a:1', version: '2', isDraining: false },
    ]);
  });

  it('ignores stored values that are not valid instances', async () => {
    const owners = new Owners();
    const store = owners.open();
    for (const text of ['', 'null', '[]', '{}', '{"address":7}', '{"address":"a:1","weight":-1}'])
      await store.put(`services/api/${text.length}`, text);
    expect(await new Registry(store).list('api')).toEqual([]);
  });

  it('rejects an invalid address, weight or metadata, and names the field', async () => {
    const owners = new Owners();
    const registry = new Registry(owners.open());
    for (const [instance, option] of [
      [{ address: 'a b' }, 'address'],
      [{ address: 'a:1', weight: NaN }, 'weight'],
      [{ address: 'a:1', metadata: { load: 7 as never } }, 'metadata.load'],
    ] as const)
      await expect(registry.register('api', instance)).rejects.toMatchObject({ code: 'invalid-option', option });
  });

  it('refuses a change that is too large for the store', async () => {
    const owners = new Owners();
    const registration = await new Registry(owners.open()).register('api', { address: 'a:1' });
    const metadata = { text: 'x'.repeat(1024 * 1024) };
    await expect(registration.update({ metadata })).rejects.toMatchObject({ code: 'too-large' });
    expect(registration.instance.metadata).toBeUndefined();
  });
});

describe('Registry.endpoints', () => {
  it("keeps a balancer's servers up to date", async () => {
    const owners = new Owners();
    const balancer = new LeastOutstanding();
    const controller = new AbortController();
    const endpoints = new Registry(owners.open()).endpoints('api');
    const following = followEndpoints(balancer, endpoints, { signal: controller.signal });
    const registration = await new Registry(owners.open()).register('api', { address: 'a:1' });
    await new Registry(owners.open()).register('api', { address: 'b:1' });
    await owners.clock.run(1);
    expect([...balancer.nodes]).toEqual(['a:1', 'b:1']);
    await registration.deregister();
    await owners.clock.run(1);
    expect([...balancer.nodes]).toEqual(['b:1']);
    controller.abort();
    await expect(following).rejects.toThrow();
  });

  it('gives draining servers weight 0', async () => {
    const owners = new Owners();
    const lists = collect(new Registry(owners.open()).endpoints('api'));
    await owners.clock.run(1);
    const registration = await new Registry(owners.open()).register('api', { address: 'a:1', weight: 5 });
    await owners.settled(registration.drain());
    await owners.clock.run(1);
    expect(lists.map(nodes)).toEqual([[], [['a:1', 5]], [['a:1', 0]]]);
  });

  it('keeps the servers through a store outage in which all registrations expire', async () => {
    const owners = new Owners();
    const services = ['a:1', 'b:1'].map((address) => ({ address, ...owners.openCuttable() }));
    for (const { store, address } of services) await new Registry(store).register('api', { address });
    const reader = owners.openCuttable();
    const lists = collect(new Registry(reader.store).endpoints('api'));
    await owners.clock.run(1);
    for (const { cut } of [...services, reader]) cut();
    await owners.clock.run(60_000);
    for (const { mend } of [...services, reader]) mend();
    await owners.clock.run(60_000);
    expect(lists.map((list) => nodes(list).length)).toEqual([2]);
  });

  it('drops a dead server after `graceMs`', async () => {
    const owners = new Owners();
    const dying = owners.openPausable();
    await new Registry(dying.store, { ttlMs: 1000 }).register('api', { address: 'a:1' });
    const lists = collect(new Registry(owners.open()).endpoints('api', { graceMs: 3000 }));
    dying.pause();
    await owners.clock.run(3900);
    expect(lists).toHaveLength(1);
    await owners.clock.run(200);
    expect(lists.map(nodes)).toEqual([[['a:1', undefined]], []]);
  });

  it('ends immediately when the consumer calls `return`', async () => {
    const owners = new Owners();
    const endpoints = new Registry(owners.open()).endpoints('api');
    await endpoints.next();
    const next = endpoints.next();
    await endpoints.return!();
    expect(await next).toEqual({ done: true, value: undefined });
    expect(await endpoints.next()).toEqual({ done: true, value: undefined });
  });
});

it('a registration writes an update that was made while the previous write was in flight', async () => {
  const owners = new Owners();
  const engine = owners.client();
  const slow = owners.open({ put: (...args) => sleepInBackground(owners.clock, 10).then(() => engine.put(...args)) });
  const registration = await owners.settled(new Registry(slow).register('api', { address: 'a:1' }));
  const first = registration.update({ weight: 2 });
  await owners.run(5, 1);
  await owners.settled(Promise.all([first, registration.drain()]));
  expect(await new Registry(owners.open()).list('api')).toMatchObject([{ weight: 2, isDraining: true }]);
});

describe('a long-running registry watch', () => {
  it('reports that an instance deregistered during an outage', async () => {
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

  it('drops a lost server after `graceMs`, even if other servers change meanwhile', async () => {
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

it('a registration is restored after each of ten outages', async () => {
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

it.each(['0.0.0.0:80', '[::]:80', ':::80', 'http://0.0.0.0'])('the wildcard address %s is refused', async (address) => {
  await using store = memoryStore();
  await expect(new Registry(store).register('api', { address })).rejects.toMatchObject({ option: 'address' });
});

it.each(['10.0.0.0:80', '[::1]:80'])('the address %s is not taken for a wildcard', async (address) => {
  await using store = memoryStore();
  expect((await new Registry(store).register('api', { address })).instance).toMatchObject({ address });
});

describe('on a store whose watches merge changes, a server that deregisters', () => {
  async function start() {
    const owners = new Owners();
    const { caps, subscribe: _, ...engine } = owners.client();
    const open = (): Registry =>
      new Registry(
        createStore({
          ...engine,
          caps: { ...caps, watch: 'poll' },
          watchDelayMs: 1000,
          changed: (_prefix, _since, signal) => sleepInBackground(owners.clock, 1000, signal),
        }),
      );
    const registration = await owners.settled(open().register('api', { address: 'a:1' }));
    const lists = collect(open().endpoints('api'));
    await owners.run(1100);
    expect(nodes(lists.at(-1))).toEqual([['a:1', undefined]]);
    return { owners, registration, lists };
  }

  it.each([false, true])('gets no grace period (drained just before: %s)', async (drains) => {
    const { owners, registration, lists } = await start();
    if (drains) await owners.settled(registration.drain());
    await owners.settled(registration.deregister());
    await owners.run(1100);
    expect(lists.at(-1)).toEqual([]);
  });

  it('does not wait if it has been draining for long enough', async () => {
    const { owners, registration } = await start();
    await owners.settled(registration.drain());
    await owners.run(2000);
    const startedAt = owners.clock.now();
    const [endedAt] = await Promise.all([registration.deregister().then(() => owners.clock.now()), owners.run(2000)]);
    expect(endedAt).toBe(startedAt);
  });
});

it.each([
  ['push', 1000, 0],
  ['poll', 0, 250],
  ['poll', 1000, 1250],
  ['poll', 60_000, 5000],
] as const)('with %s watches that lag %i ms, `deregister` shows a drain for %i ms', async (watch, watchDelayMs, ms) => {
  const owners = new Owners();
  const store = owners.open({ caps: { ...owners.client().caps, watch }, watchDelayMs });
  const registration = await owners.settled(new Registry(store).register('api', { address: 'a:1' }));
  await owners.run(100);
  const startedAt = owners.clock.now();
  const endedAt = registration.deregister().then(() => owners.clock.now());
  await owners.run(10);
  expect(await new Registry(store).list('api')).toMatchObject(ms === 0 ? [] : [{ isDraining: true }]);
  await owners.run(6000);
  expect((await endedAt) - startedAt).toBe(ms);
});

it.each([
  [false, true],
  [true, false],
])(
  '`register` waits for an unavailable store; if `hasAnswered` is %s, reporting is %s',
  async (hasAnswered, reports) => {
    const [owners, onError] = [new Owners(), vi.fn()];
    const openSession = vi.fn((ttlMs: number) => owners.client().openSession(ttlMs));
    openSession.mockRejectedValue(unavailableError('memory', 'the connection was refused'));
    const registering = new Registry(owners.open({ hasAnswered, openSession }), { onError }).register('api', {
      address: 'a:1',
    });
    await owners.run(30_000, 500);
    expect(onError.mock.calls.length > 0).toBe(reports);
    openSession.mockReset();
    await owners.run(10_000, 500);
    expect((await registering).isRegistered).toBe(true);
  },
);
