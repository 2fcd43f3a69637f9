// Locks, elections, registries, settings, numbers and tasks, on an embedded store, its client, and the store for tests.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import * as coordination from 'quorate/coordination';
import { listAt, storeStatus, transact } from 'quorate/coordination/embedded';
import { connectStore, openStore } from 'quorate/coordination/node';
import { done, fails, folder, hasFields, until } from '../../../program-support/tools.js';

const { Barrier, Election, Fence, IdBlocks, lockAll, Mutex, NodeNumbers, ReadWriteLock, Semaphore } = coordination;
const { memoryStore, Registry, SessionLostError, Settings, Tasks } = coordination;

for (const name of ['etcd', 'consul', 'postgres', 'redis', 'nats', 'zookeeper']) {
  const functions = Object.keys(await import(`quorate/coordination/${name}`)).map((found) => found.toLowerCase());
  assert.ok(functions.includes(`connect${name}`), name);
}

const probe = createServer().listen(0, '127.0.0.1');
await once(probe, 'listening');
const members = { a: `127.0.0.1:${probe.address().port}` };
await new Promise((resolve) => probe.close(resolve));
const member = await openStore({ id: 'a', members, directory: folder(), electionTimeoutMs: 100 });
await member.ready();
const client = await connectStore({ members, callTimeoutMs: 10_000 });

async function useStore(store, other) {
  hasFields(store, { engine: 'string', caps: 'object', clock: 'object' });
  hasFields(store.caps, { expiry: 'string', watch: 'string', fencing: 'string', linearizable: 'boolean' });
  hasFields(store.caps, { guards: 'boolean', maxKeyBytes: 'number', maxValueBytes: 'number' });
  const first = await store.put('k/1', 'one', { ifRevision: 0n });
  await fails(() => other.put('k/1', 'two', { ifRevision: 0n }), 'conflict', 'failed');
  const entry = await other.get('k/1');
  assert.deepEqual([entry.key, entry.text, entry.revision], ['k/1', 'one', first]);
  assert.deepEqual([...entry.bytes], [...Buffer.from('one')]);
  assert.deepEqual(JSON.parse(JSON.stringify(entry)), { key: 'k/1', text: 'one', revision: `${first}` });
  const events = store.watch('k/')[Symbol.asyncIterator]();
  const { value: beginning } = await events.next();
  assert.deepEqual([beginning.type, beginning.entries.length], ['resync', 1]);
  const session = await other.openSession({ ttlMs: 5000 });
  hasFields(session, { id: 'string', validUntil: 'number', signal: 'object' });
  await other.put('k/2', new Uint8Array([255]), { session });
  assert.equal((await events.next()).value.entry.key, 'k/2');
  await session.close();
  const { value: gone } = await events.next();
  assert.deepEqual([gone.type, gone.key, typeof gone.revision], ['delete', 'k/2', 'bigint']);
  await store.untilGone('k/2');
  const { revision, previous } = await store.enqueue('k/', '3', '');
  assert.deepEqual([previous.key, revision > first], ['k/1', true]);
  assert.equal((await store.previous('k/', revision)).key, 'k/1');
  assert.deepEqual((await store.list('k/', { limit: 1 })).entries.length, 1);
  assert.deepEqual([await store.delete('k/3', { ifRevision: revision }), await store.delete('k/3')], [true, false]);
}

async function useLocks(store, other) {
  const options = { ttlMs: 5000, owner: 'me' };
  const [mine, theirs] = [new Mutex(store, 'm', options), new Mutex(other, 'm', { ttlMs: 5000 })];
  const grant = await mine.lock({ timeoutMs: 5000 });
  hasFields(grant, { key: 'string', token: 'bigint', engine: 'string', isShared: 'boolean', validUntil: 'number' });
  assert.equal(await theirs.tryLock(), null);
  assert.deepEqual(await theirs.holder(), { key: grant.key, token: grant.token, owner: 'me' });
  await fails(() => theirs.lock({ timeoutMs: 50 }), 'timeout', 'failed');
  const fence = new Fence();
  fence.check(grant);
  await store.put('guarded', 'x', { guard: grant });
  grant.requireHeld();
  await grant.release();
  await fails(() => store.put('guarded', 'y', { guard: grant }), 'not-held', 'failed');
  await theirs.run((next) =>
    new Fence(JSON.parse(JSON.stringify(fence.state))).check(JSON.parse(JSON.stringify(next))),
  );
  await theirs.run((next) => fence.check(next));
  await fails(() => fence.check(grant), 'stale-token');

  const lock = new ReadWriteLock(store, 'rw', options);
  const readers = [await lock.read.lock(), await new ReadWriteLock(other, 'rw').read.lock()];
  assert.equal(await lock.write.tryLock(), null);
  for (const reader of readers) await reader.release();
  const held = await lockAll([lock.write, mine], { timeoutMs: 5000 });
  held.requireHeld();
  assert.deepEqual([held.grants.length, held.signal.aborted], [2, false]);
  await held.release();
  const permit = await new Semaphore(store, 's', 1, options).acquire();
  assert.equal(await new Semaphore(other, 's', 1, options).tryAcquire(), null);
  await permit.release();
  await Promise.all([store, other].map((each) => new Barrier(each, 'b', 2, options).wait({ timeoutMs: 5000 })));

  const [candidate, rival] = [new Election(store, 'e', options), new Election(other, 'e', { owner: 'rival' })];
  await candidate.campaign();
  const seen = rival.observe();
  assert.equal((await seen.next()).value.owner, 'me');
  const campaign = rival.campaign();
  await candidate.resign();
  await campaign;
  assert.equal((await seen.next()).value?.owner ?? 'rival', 'rival');
  await rival.resign();
  assert.equal(new SessionLostError('gone').code, 'session-lost');
}

async function useRegistry(store, other) {
  const registry = new Registry(other, { ttlMs: 5000, onError: assert.fail });
  const instance = { address: '10.0.0.7:80', weight: 2, zone: 'west', version: '7', metadata: { rack: 'r1' } };
  const registration = await new Registry(store).register('api', instance);
  assert.deepEqual(await registry.list('api'), [{ ...instance, isDraining: false }]);
  const [lists, endpoints] = [registry.watch('api'), registry.endpoints('api', { graceMs: 0 })];
  assert.equal((await lists.next()).value.length, 1);
  const { value: servers } = await endpoints.next();
  assert.deepEqual([servers[0].node ?? servers[0].address, servers[0].weight], ['10.0.0.7:80', 2]);
  await registration.update({ weight: 3 });
  assert.equal((await lists.next()).value[0].weight, 3);
  await registration.drain();
  assert.deepEqual([registration.isRegistered, registration.instance.isDraining], [true, true]);
  await registration.deregister();
  assert.deepEqual(await registry.list('api'), []);
  for (const watch of [lists, endpoints]) await watch.return();

  const numbers = new NodeNumbers(store, 'n', { count: 2, ttlMs: 5000, owner: 'me' });
  assert.deepEqual([(await numbers.take()).number, (await numbers.take()).number], [0, 1]);
  await fails(() => numbers.take(), 'overloaded', 'failed');
  const ids = new IdBlocks(store, 'i', { size: 10, first: 100 });
  assert.deepEqual([await ids.next(), await new IdBlocks(other, 'i').next(), await ids.next()], [100, 110, 101]);
  assert.deepEqual(await new IdBlocks(other, 'i', { size: 5 }).take(), { first: 1110, last: 1114 });
}

async function useSettings(store, other) {
  const texts = [];
  const check = (value) => (typeof value.discount === 'number' ? value : assert.fail('no discount'));
  const cache = { load: async () => texts.at(-1) ?? null, save: async (text) => void texts.push(text) };
  const options = { initial: { discount: 0 }, check, cache, historyLimit: 2, cacheAfterMs: 1000 };
  const settings = new Settings(store, 'shop', options);
  assert.deepEqual(await settings.get(), { version: 0, value: { discount: 0 }, changedAt: 0, note: '' });
  const watch = new Settings(other, 'shop', { initial: { discount: 0 } }).watch();
  assert.equal((await watch.next()).value.version, 0);
  const set = await settings.set({ discount: 10 }, { note: 'sale', ifVersion: 0 });
  hasFields(set, { version: 'number', value: 'object', changedAt: 'number', note: 'string' });
  assert.deepEqual((await watch.next()).value, set);
  await fails(() => settings.set({ discount: 20 }, { ifVersion: 0 }), 'conflict', 'failed');
  await settings.set({ discount: 20 });
  assert.deepEqual(
    (await settings.history()).map(({ version }) => version).sort(),
    (await new Settings(other, 'shop', options).history()).map(({ version }) => version).sort(),
  );
  assert.deepEqual((await settings.rollback(1)).value, { discount: 10 });
  assert.deepEqual((await settings.get()).value, { discount: 10 });
  await watch.return();
  await until('the cache has them', () => texts.length > 0);
}

async function useTasks(store, other) {
  const errors = [];
  const times = { ttlMs: 2000, maxAttempts: 2, retryMs: 10, keepMs: 60_000, keepFailedMs: 60_000, maxTasks: 100 };
  const tasks = new Tasks(store, 'sums', { ...times, onError: (error) => errors.push(error) });
  assert.deepEqual([await tasks.add('sum', [1, 2]), await tasks.add('sum', [1, 2])], [true, false]);
  await tasks.add('bad', 'bad', { runAt: new Date() });
  const stop = new AbortController();
  const working = new Tasks(other, 'sums', times).work(
    async (task) => {
      hasFields(task, { id: 'string', attempt: 'number', token: 'bigint', signal: 'object' });
      if (task.input === 'bad') throw new Error('bad input');
      if (typeof task.input === 'number') return task.input;
      if (task.attempt === 1 && task.lastCheckpoint === undefined) await task.checkpoint({ half: true });
      const parts = await task.gather();
      return parts === null ? task.split(task.input) : parts.reduce((sum, { value }) => sum + value, 0);
    },
    { concurrency: 2, signal: stop.signal },
  );
  const status = await until('the sum', async () => {
    const found = await tasks.get('sum');
    return found.state === 'done' && found;
  });
  assert.deepEqual([status.id, status.input, status.result, status.error], ['sum', [1, 2], 3, undefined]);
  await until('a task is given up', async () => (await tasks.failed({ limit: 5 })).length === 1);
  assert.match((await tasks.get('bad')).error, /bad input/);
  stop.abort();
  await working;
  assert.deepEqual([await tasks.retry('bad'), await tasks.remove('bad'), await tasks.get('bad')], [true, true, null]);
  assert.deepEqual(errors, []);
}

const tests = memoryStore();
for (const [store, other] of [
  [member, client],
  [tests, tests],
]) {
  for (const use of [useStore, useLocks, useRegistry, useSettings, useTasks]) await use(store, other);
}

const before = (await client.list('')).revision;
const { succeeded, revision, entries } = await transact(client, {
  if: [{ key: 'none', revision: 0n }],
  then: [{ put: 'p', value: '1' }, { get: 'p' }, { delete: 'k/1' }],
  else: [{ get: 'p' }],
});
assert.deepEqual([succeeded, revision > before], [true, true]);
assert.deepEqual([entries[0], entries[1].text, entries[2].text], [null, '1', 'one']);
assert.equal((await listAt(member, 'k/1', before)).entries[0].text, 'one');
const state = await storeStatus(client);
hasFields(state, { leader: 'string', revision: 'number', keys: 'number', leases: 'number', bytes: 'number' });
hasFields(state.members[0], { id: 'string', address: 'string', voter: 'boolean', lag: 'number', silentMs: 'number' });
await fails(() => storeStatus(tests), 'not-supported', 'failed');
for (const store of [client, member, tests]) await store.close();
await fails(() => client.get('p'), 'closed');
done();
