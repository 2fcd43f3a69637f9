import { describe, expect, it, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { createStore, memoryStore, unavailableError } from '../../../src/entries/coordination.ts';
import { openShards, type OwnedShard, type ShardsOptions } from '../../../src/entries/shards.ts';
import { shardOf } from '../../../src/services/shards/layout.ts';
import { keyIn, never, World } from './world.ts';

describe('openShards', () => {
  it('acquires, rebalances and hands back shards without waiting for any timer', async () => {
    const world = new World();
    const a = await world.join('a', { address: 'a:1' });
    for await (const { owned } of a.watch()) if (owned.length === 4) break;
    const b = await world.join('b');
    for await (const { owned } of b.watch()) if (owned.length === 2) break;
    expect(a.status().owned).toEqual([0, 1]);
    expect(await b.ownerOf(keyIn(b, 0))).toMatchObject({ id: 'a', address: 'a:1', shard: 0, isLocal: false });
    await a.close();
    expect(await b.ownerOf(keyIn(b, 0))).toMatchObject({ id: 'b', token: b.owned(0)!.token, isLocal: true });
    const statuses = b.watch();
    await b.close();
    expect([await statuses.next(), await b.watch().next()]).toMatchObject([{ done: true }, { done: true }]);
    expect((await world.open().list('')).entries.map(({ key }) => key)).toEqual(['shards/rooms/layout']);
    expect(world.errors).toEqual([]);
  });

  it('starts a shard on its new owner, with a higher token, only after the old `run` returns', async () => {
    const world = new World();
    const done = Promise.withResolvers<void>();
    const a = await world.join('a', { run: () => done.promise });
    await world.untilOwns(a, 4);
    const old = a.owned(3)!;
    const b = await world.join('b');
    await world.run(900);
    expect([old.releasing.aborted, old.signal.aborted, b.status().owned]).toEqual([true, false, []]);
    await world.open().put('last', 'words', { guard: old });
    done.resolve();
    await world.untilOwns(b, 2);
    expect(b.owned(3)!.token).toBeGreaterThan(old.token);
    await expect(world.open().put('late', '', { guard: old })).rejects.toMatchObject({ code: 'not-held' });
    expect(world.errors).toEqual([]);
  });

  it('moves a shard after drainMs if `run` hangs, and reports a timeout', async () => {
    const world = new World();
    const a = await world.join('a', { run: never, count: 1 });
    await world.untilOwns(a, 1);
    const [old, b] = [a.owned(0)!, await world.join('b', { count: 1 })];
    await world.settled(a.close());
    await world.untilOwns(b, 1);
    expect(old.signal.aborted).toBe(true);
    expect(world.errors).toMatchObject([{ code: 'timeout' }]);
  });

  it('backs off when `run` throws, then restarts the shard with a new token', async () => {
    const world = new World();
    const [runs, bug] = [[] as OwnedShard[], new Error('a bug')];
    const a = await world.join('a', { count: 1, run: (shard) => (runs.push(shard), Promise.reject(bug)) });
    await world.run(900);
    expect([runs.length, a.owned(0), world.errors]).toEqual([1, undefined, [bug]]);
    await world.run(200);
    expect(runs[1]!.token).toBeGreaterThan(runs[0]!.token);
    await a.close(); // does not wait for the backoff
  });

  it('does not report a `run` that throws because its signal aborted', async () => {
    const world = new World();
    const wrapped = (cause: unknown) => Promise.reject(new Error('aborted', { cause }));
    const run = ({ shard, releasing }: OwnedShard) =>
      sleep(world.clock, Infinity, releasing).catch(shard === 0 ? wrapped : undefined);
    const a = await world.join('a', { run });
    await world.untilOwns(a, 4);
    await a.close();
    expect(world.errors).toEqual([]);
  });

  it('takes shards back when the member that they were handed to crashes', async () => {
    const world = new World();
    const done = Promise.withResolvers<void>();
    const a = await world.join('a', { run: () => done.promise });
    await world.untilOwns(a, 4);
    const crashing = world.openCuttable();
    await world.join('b', {}, crashing.store);
    await world.untilOwns(a, 2);
    crashing.cut();
    done.resolve();
    await world.untilOwns(a, 4);
  });

  it('rejects work after a process freeze, before any timer has fired', async () => {
    const world = new World();
    const frozen = world.openPausable();
    const a = await world.join('a', {}, frozen.store);
    await world.untilOwns(a, 4);
    const old = a.owned(0)!;
    frozen.pause();
    world.clock.advance(2990);
    expect(old.signal.aborted).toBe(false);
    await expect(a.runOwned('key', () => 1)).rejects.toMatchObject({ code: 'not-owner', outcome: 'failed' });
    frozen.resume();
    await world.untilOwns(a, 4);
  });

  it('loses a shard immediately when its owner key is deleted', async () => {
    const world = new World();
    const a = await world.join('a');
    await world.untilOwns(a, 4);
    const old = a.owned(1)!;
    await world.open().delete(old.key);
    await world.until(() => (a.owned(1)?.token ?? 0n) > old.token);
    expect(old.signal.reason).toMatchObject({ code: 'not-held' });
  });

  it('does not start a shard while the deletion of its owner key is still pending', async () => {
    const world = new World();
    const [client, late] = [world.client(), [] as (() => unknown)[]];
    const arrival = Promise.withResolvers<void>();
    let isDelayed = true;
    const store = world.open({
      async put(key, value, conditions) {
        if (key.includes('owners/1')) await arrival.promise;
        return client.put(key, value, conditions);
      },
      async delete(key, conditions) {
        if (!isDelayed) return client.delete(key, conditions);
        late.push(() => client.delete(key, conditions));
        throw unavailableError('memory', 'the request is still on its way');
      },
    });
    const a = await world.join('a', { count: 2 }, store);
    await world.run(10);
    const other = world.open();
    await other.put('shards/rooms/members/z', JSON.stringify({ id: 'z', term: 'z' }));
    arrival.resolve();
    await world.until(() => late.length > 0);
    await other.delete('shards/rooms/members/z');
    await world.run(100);
    expect(a.owned(1)).toBeUndefined();
    isDelayed = false;
    await world.untilOwns(a, 2);
  });

  it('distinguishes processes that have the same id and the same random numbers', async () => {
    const world = new World();
    const join = () => world.join('twin', {}, createStore(world.client(), { random: () => 0.5 }));
    const twins = [await join(), await join()];
    await world.run(1000);
    expect(twins.flatMap((twin) => twin.status().owned).sort()).toEqual([0, 1, 2, 3]);
  });

  it('ignores a malformed member key', async () => {
    const world = new World();
    await world.open().put('shards/rooms/members/x', 'null');
    await world.untilOwns(await world.join('a'), 4);
  });

  it('stops its shards and rejects waiting calls when the store closes', async () => {
    const world = new World();
    const store = world.open();
    const a = await world.join('a', {}, store);
    const gateway = await world.join('g', { name: 'others', owns: false }, store);
    await world.untilOwns(a, 4);
    const [old, waiting] = [a.owned(0)!, world.rejection(gateway.ownerOf('key'))];
    await store.close();
    expect(await waiting).toMatchObject({ code: 'closed' });
    expect(old.signal.aborted).toBe(true);
    await Promise.all([a.close(), gateway.close()]);
    await expect(a.ownerOf('key')).rejects.toMatchObject({ code: 'closed' });
    expect(world.errors).toEqual([]);
  });
});

describe('the shard layout', () => {
  it('puts a key into the same shard in every version', () => {
    expect(['hello', 'The quick brown fox jumps over the lazy dog'].map((key) => shardOf(key, 1024))).toEqual([
      0x248bfa47 % 1024,
      0x2e4ff723 % 1024,
    ]);
  });

  it.each([true, false])('rejects a different shard count or hash (owns: %s)', async (owns) => {
    const world = new World();
    await world.join('a');
    await expect(world.join('b', { count: 5, owns })).rejects.toMatchObject({ code: 'layout-differs' });
    await world.open().put('shards/new/layout', '{"count":4,"hash":"other"}');
    await expect(world.join('b', { name: 'new', owns })).rejects.toMatchObject({ code: 'layout-differs' });
  });

  it('a running member stops when the layout is replaced', async () => {
    const world = new World();
    const a = await world.join('a');
    await world.untilOwns(a, 4);
    await world.open().delete('shards/rooms/layout');
    await world.untilOwns(await world.join('b', { count: 8 }), 8);
    expect(a.status().owned).toEqual([]);
    expect(world.errors[0]).toMatchObject({ code: 'layout-differs' });
  });

  it.each<Partial<ShardsOptions>>([
    { count: 0 },
    { count: 1025 },
    { count: 1.5 },
    { name: '' },
    { id: '' },
    { address: '' },
    { ttlMs: 999 },
    { drainMs: -1 },
    { run: 1 as never },
  ])('openShards rejects %j without writing the layout', async (wrong) => {
    const store = memoryStore();
    const refusal = { code: 'invalid-option', message: expect.stringContaining(Object.keys(wrong)[0]!) };
    await expect(openShards(store, { name: 'a', count: 1, ...wrong })).rejects.toMatchObject(refusal);
    expect((await store.list('')).entries).toEqual([]);
  });

  it('openShards requires `unsafe` on a store without fencing', async () => {
    const world = new World();
    const store = world.open({ caps: { ...world.client().caps, fencing: 'none' } });
    await expect(world.join('a', {}, store)).rejects.toMatchObject({ code: 'no-fencing' });
    await world.untilOwns(await world.join('a', { unsafe: true }, store), 4);
  });
});

describe('ownerOf', () => {
  it('waits for an owner when called from a process with `owns: false`', async () => {
    const world = new World();
    const gateway = await world.join('g', { owns: false });
    const timeout = { code: 'timeout', outcome: 'failed', message: expect.stringContaining('no process takes') };
    expect(await world.rejection(gateway.ownerOf('key', { timeoutMs: 50 }))).toMatchObject(timeout);
    const owner = gateway.ownerOf('key');
    await world.join('a');
    expect(await owner).toMatchObject({ id: 'a', isLocal: false });
    expect(gateway.status()).toMatchObject({ members: [{ id: 'a' }], owned: [] });
    await expect(gateway.ownerOf(7 as never)).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('does not return this process while it is handing the shard over', async () => {
    const world = new World();
    const a = await world.join('a', { run: never });
    await world.untilOwns(a, 4);
    await world.join('b');
    await world.untilOwns(a, 2);
    expect(await world.settled(a.ownerOf(keyIn(a, 3)))).toMatchObject({ id: 'b' });
  });

  it('does not return a crashed process that had the same address', async () => {
    const world = new World();
    const crashing = world.openCuttable();
    await world.untilOwns(await world.join('old', { address: 'host:1' }, crashing.store), 4);
    crashing.cut();
    const restarted = await world.join('new', { address: 'host:1' });
    expect(await world.settled(restarted.ownerOf('key'))).toMatchObject({ id: 'new', isLocal: true });
  });
});

it('a shard is released only after all running calls finish, and accepts no new calls meanwhile', async () => {
  const world = new World();
  const a = await world.join('a', { count: 1 });
  await world.untilOwns(a, 1);
  const b = await world.join('b', { count: 1 });
  await a.runOwned('key', () => {});
  const calls = [100, 500, 300].map((ms) => a.runOwned('key', () => sleep(world.clock, ms).then(() => ms)));
  const closing = a.close();
  await expect(a.runOwned('key', () => {})).rejects.toMatchObject({ code: 'not-owner' });
  await world.run(490);
  expect(b.status().owned).toEqual([]);
  await world.run(200);
  expect(b.status().owned).toEqual([0]);
  expect(await Promise.all(calls)).toEqual([100, 500, 300]);
  await closing;
});

it('a process drops the members and owners that left while it was disconnected', async () => {
  const world = new World();
  const a = await world.join('a');
  const { store, cut, mend } = world.openCuttable();
  const observer = await world.join('observer', { owns: false }, store);
  await world.until(() => !observer.status().owners.includes(null));
  cut();
  await world.settled(a.close());
  mend();
  await world.run(2000);
  expect(observer.status()).toEqual({ members: [], owners: [null, null, null, null], owned: [] });
});

it('only one of three processes that start concurrently with different shard counts succeeds', async () => {
  const world = new World();
  const results = await Promise.allSettled([3, 5, 7].map((count) => world.join(`${count}`, { count })));
  const refused = { reason: { code: 'layout-differs' } };
  expect(results).toMatchObject([{ status: 'fulfilled' }, refused, refused]);
});

it.each(['put', 'delete'] as const)('a delayed %s of an owner key does not affect the next owner', async (call) => {
  const world = new World();
  const client = world.client();
  const late: Record<typeof call, (() => Promise<unknown>)[]> = { put: [], delete: [] };
  const noted = <Result>(kind: typeof call, key: string, send: () => Promise<Result>): Promise<Result> => {
    if (key.includes('/owners/')) late[kind].push(send);
    return send();
  };
  const store = world.open({
    put: (key, value, conditions) => noted('put', key, () => client.put(key, value, conditions)),
    delete: (key, conditions) => noted('delete', key, () => client.delete(key, conditions)),
  });
  await world.untilOwns(await world.join('a', {}, store), 4);
  await world.untilOwns(await world.join('b'), 2);
  const before = await client.list('');
  expect(late[call].length).toBeGreaterThanOrEqual(2);
  await Promise.allSettled(late[call].map((send) => send()));
  expect((await client.list('')).revision).toBe(before.revision);
});

it('each of three watches sees a change, and ends on close', async () => {
  const world = new World();
  const gateway = await world.join('gateway', { owns: false });
  const watches = [1, 2, 3].map(async () => {
    let last;
    for await (const { owners } of gateway.watch()) last = owners[3]?.id;
    return last;
  });
  await world.run(50);
  await world.untilOwns(await world.join('a'), 4);
  await world.run(50);
  await gateway.close();
  expect(await world.settled(Promise.all(watches))).toEqual(['a', 'a', 'a']);
});

it.each([
  ['owners/0', 'not JSON'],
  ['notes/0', '{"id":"x","term":"t"}'],
])('the key %s with the value %s is not treated as an owner', async (key, value) => {
  const world = new World();
  await world.open().put(`shards/rooms/${key}`, value);
  const shards = await world.join('a', { count: 1, owns: false });
  await expect(world.settled(shards.ownerOf('k', { timeoutMs: 100 }))).rejects.toMatchObject({ code: 'timeout' });
});

it('openShards fails when the store rejects the layout write', async () => {
  const world = new World();
  const store = world.open();
  vi.spyOn(store, 'put').mockRejectedValueOnce(new Error('no right'));
  await expect(world.join('a', {}, store)).rejects.toThrow('no right');
});
