// Writes an embedded store's data and reads it back: rows with their revisions, history, leases and recipe state.
import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Election, IdBlocks, Mutex, NodeNumbers, Registry, Settings, Tasks } from 'quorate/coordination';
import { transact } from 'quorate/coordination/embedded';
import { etcdGateway } from 'quorate/coordination/etcd-gateway';
import { openStore } from 'quorate/coordination/node';
import { until } from './support/tools.js';

/** A session TTL longer than any check, so that the session's keys still exist when the data is opened. */
const DAY_MS = 86_400_000;
/** Finished tasks are kept for thirty years. */
const KEEP_MS = 1e12;
const TASKS = { ttlMs: 1000, keepMs: KEEP_MS, keepFailedMs: KEEP_MS, maxAttempts: 1 };

function open(directory) {
  const listen = { host: '127.0.0.1', port: 0 };
  const trailing = { snapshotEveryEntries: 0, trailingEntries: 3, maxTrailingEntries: 3 };
  return openStore({
    id: 'a',
    members: { a: '127.0.0.1:4110' },
    listen,
    directory,
    electionTimeoutMs: 100,
    ...trailing,
  });
}

/** Sends a request through the etcd gateway, which exposes all of a row's metadata. */
async function ask(store, path, body) {
  const response = await etcdGateway(store)(
    new Request(`http://store/v3/${path}`, { method: 'POST', body: JSON.stringify(body) }),
  );
  const { header, ...answer } = await response.json();
  assert.equal(response.status, 200, `${path}: ${JSON.stringify(answer)}`);
  return answer;
}

const ALL = { key: 'AA==', range_end: 'AA==' };
const rowsAt = (store, revision) => ask(store, 'kv/range', { ...ALL, revision });

/** The events from revision `first` to `last`, as replayed by a watch. */
async function changesBetween(store, first, last) {
  const body = JSON.stringify({ create_request: { ...ALL, start_revision: first } });
  const { body: stream } = await etcdGateway(store)(new Request('http://store/v3/watch', { method: 'POST', body }));
  const events = [];
  let text = '';
  for await (const chunk of stream.pipeThrough(new TextDecoderStream())) {
    const lines = (text += chunk).split('\n');
    text = lines.pop();
    for (const line of lines) events.push(...(JSON.parse(line).result.events ?? []));
    if (Number(events.at(-1)?.kv.mod_revision) >= last) return events;
  }
}

const leasesOf = async (store, ids) =>
  Promise.all(ids.map(async (id) => (await ask(store, 'lease/timetolive', { ID: id, keys: true })).keys));

/** Reads the state of each recipe without changing it. */
async function recipesOf(store) {
  const settings = new Settings(store, 'shop', { initial: {} });
  const tasks = new Tasks(store, 'reports', TASKS);
  const leader = await new Election(store, 'chief').observe().next();
  const plain = ({ token, ...holder }) => ({ ...holder, token: String(token) });
  return {
    settings: [await settings.get(), ...(await settings.history())],
    instances: await new Registry(store).list('api'),
    holder: plain(await new Mutex(store, 'nightly').holder()),
    leader: plain(leader.value),
    tasks: await Promise.all(['done', 'failed', 'later', 'running'].map((id) => tasks.get(id))),
    failed: await tasks.failed(),
  };
}

async function useRecipes(store) {
  const settings = new Settings(store, 'shop', { initial: { discount: 0 } });
  await settings.set({ discount: 10 }, { note: 'summer sale' });
  await settings.set({ discount: 20 });
  const instance = { address: '10.0.0.7:80', weight: 2, zone: 'west', version: '7', metadata: { rack: 'r1' } };
  await new Registry(store, { ttlMs: DAY_MS }).register('api', instance);
  const owner = { ttlMs: DAY_MS, owner: 'the first one' };
  await new Mutex(store, 'nightly', owner).lock();
  await new Election(store, 'chief', owner).campaign();
  assert.equal((await new NodeNumbers(store, 'shop', owner).take()).number, 0);
  assert.equal(await new IdBlocks(store, 'orders').next(), 1);
  const tasks = new Tasks(store, 'reports', TASKS);
  await tasks.add('done', { pages: 1 });
  await tasks.add('failed', [1, 'two']);
  await tasks.add('later', null, { runAt: Date.now() + DAY_MS * 10_000 });
  await tasks.add('running', 'input');
  const work = async (task) => {
    if (task.id === 'failed') throw new Error('no paper');
    if (task.id === 'done') return 'printed';
    await task.checkpoint({ page: 2 });
    await new Promise(() => {}); // never finishes, so the stored task belongs to a dead worker
  };
  void tasks.work(work, { concurrency: 4 });
  await until('the tasks are where they are to be', async () => {
    const [done, failed, running] = await Promise.all(['done', 'failed', 'running'].map((id) => tasks.get(id)));
    return done.state === 'done' && failed.state === 'failed' && running.checkpoint !== null && running.checkpoint;
  });
}

/** Writes the journal of a killed store, and returns its expected contents. */
async function makeStore(directory) {
  const live = `${directory}-live`;
  const store = await open(live);
  await store.ready();
  const session = await store.openSession({ ttlMs: DAY_MS });
  await store.put('text', 'first');
  await store.put('text', 'größer als 🙂');
  await store.put('schlüssel/ä', new Uint8Array([0, 127, 128, 255]));
  await store.put('leased/1', 'a', { session });
  await store.put('gone', 'x');
  const earlier = Number(await store.put('empty', ''));
  await store.delete('gone');
  await transact(store, { then: [{ put: 'two', value: '2' }, { put: 'three', value: '3' }, { delete: 'empty' }] });
  await useRecipes(store);
  await store.node.snapshot();
  await store.put('behind', 'the snapshot');
  await store.put('leased/2', 'b', { session });
  await store.put('text', 'last');
  cpSync(live, directory, { recursive: true, filter: (path) => !basename(path).startsWith('lock-') });
  const revision = Number((await store.list('')).revision);
  const expected = {
    ...{ revision, rows: await rowsAt(store, 0) },
    ...{ earlier, rowsThen: await rowsAt(store, earlier), changes: await changesBetween(store, 2, revision) },
    ...{ lease: session.id, leased: await leasesOf(store, [session.id]), recipes: await recipesOf(store) },
  };
  await store.node.close();
  rmSync(live, { recursive: true });
  return expected;
}

/** Reopens the store, and checks that the data is intact and that new operations continue from it. */
async function checkStore(directory, expected) {
  const { revision, earlier, lease, recipes } = expected;
  const store = await open(directory);
  await store.ready();
  assert.deepEqual(await rowsAt(store, revision), expected.rows, 'the rows');
  assert.deepEqual(await rowsAt(store, earlier), expected.rowsThen, 'the rows as they were earlier');
  assert.deepEqual(await changesBetween(store, 2, revision), expected.changes, 'each change');
  assert.deepEqual(await leasesOf(store, [lease]), expected.leased, 'the keys of a lease');
  assert.deepEqual(JSON.parse(JSON.stringify(await recipesOf(store))), recipes, 'what recipes stored');

  assert.ok((await store.put('text', 'new')) > revision, 'revisions go on');
  await ask(store, 'lease/revoke', { ID: lease });
  assert.deepEqual((await store.list('leased/')).entries, [], 'a lease ends with its keys');
  assert.equal(await new Mutex(store, 'nightly').tryLock(), null, 'the lock is held');
  await store.delete(recipes.holder.key);
  const grant = await new Mutex(store, 'nightly').lock({ timeoutMs: 5000 });
  assert.ok(grant.token > BigInt(recipes.holder.token), 'tokens go on');
  assert.equal((await new NodeNumbers(store, 'shop').take()).number, 1, 'the number of another process is taken');
  assert.equal(await new IdBlocks(store, 'orders').next(), 1001, 'no id is given twice');
  const finished = new AbortController();
  await new Tasks(store, 'reports', { ...TASKS, maxAttempts: 2 }).work(
    ({ id, input, lastCheckpoint }) => {
      assert.deepEqual([id, input, lastCheckpoint], ['running', 'input', { page: 2 }], 'the task of a dead worker');
      finished.abort();
    },
    { signal: AbortSignal.any([finished.signal, AbortSignal.timeout(15_000)]) },
  );
  assert.ok(finished.signal.aborted, 'the task of a dead worker is run again');
  await store.node.snapshot();
  const { entries } = await store.list('settings/');
  await store.close();
  const again = await open(directory);
  assert.deepEqual((await again.list('settings/')).entries, entries, 'after another restart');
  await again.close();
}

export const make = async (folder) => ({ store: await makeStore(join(folder, 'store')) });
export const check = (folder, expected) => checkStore(join(folder, 'store'), expected.store);
