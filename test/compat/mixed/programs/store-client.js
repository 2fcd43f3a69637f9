// A client of scenarios/store.mjs: uses all kinds of recipes together with a client of another version.
import assert from 'node:assert/strict';
import { Mutex, Registry, Settings, Tasks } from 'quorate/coordination';
import { connectStore } from 'quorate/coordination/node';
import { until } from '../../lib/waiting.mjs';
import { app } from './app.js';
import { settings } from './ipc.js';

const { id, members, secret } = settings;
const store = app?.store ?? (await connectStore({ members, secret }));
const onRedis = settings.url?.startsWith('redis:') ? { unsafe: true } : {};
const mutex = new Mutex(store, 'count', onRedis);
const failures = [];
const tasks = new Tasks(store, 'squares', { ...onRedis, onError: (error) => failures.push(error.message) });
const shared = new Settings(store, 'shared', { initial: {} });
const TASK_EVERY = 3;
let seen = 0;

/** Increments a counter under a lock, and asserts that fencing tokens keep increasing. */
export async function round(number) {
  await mutex.run(async (guard) => {
    const [last = 0, token = 0] = JSON.parse((await store.get('count'))?.text ?? '[]');
    assert.ok(guard.token > token, `the lock gave the token ${guard.token} after ${token}`);
    await store.put('count', JSON.stringify([last + 1, Number(guard.token)]), { guard });
  });
  if (number % TASK_EVERY > 0) return;
  await tasks.add(`${id}-${number}`, number);
  await shared.set({ by: id }, { note: id });
}

/** Asserts that a watch delivers every change once, in order. A polling store may coalesce changes. */
async function watch() {
  let last = 0n;
  for await (const event of store.watch('count')) {
    const revision = event.type === 'put' ? event.entry.revision : event.revision;
    assert.ok(event.type !== 'resync' || last === 0n, 'a watch had to begin again');
    assert.ok(revision > last, `a watch saw revision ${revision} after ${last}`);
    last = revision;
    if (event.type !== 'put') continue;
    const [number] = JSON.parse(event.entry.text);
    const maySkip = seen === 0 || store.caps.watch === 'poll';
    assert.ok(maySkip ? number > seen : number === seen + 1, `a watch saw ${number} after ${seen}`);
    seen = number;
  }
}

/** @param rounds - the round count of each client, by id */
async function verify(rounds) {
  for (const [client, count] of Object.entries(rounds)) {
    for (let number = 0; number < count; number += TASK_EVERY) {
      const task = `${client}-${number}`;
      await until(`the task ${task} has its result`, async () => (await tasks.get(task)).result === number ** 2);
    }
  }
  assert.deepEqual(failures, []);
  const [counted] = JSON.parse((await store.get('count')).text);
  assert.equal(counted, rounds.old + rounds.new, 'each round is counted once');
  await until('the watch has seen all', () => seen === counted);
  session.signal.throwIfAborted();
  assert.equal((await store.list('alive/')).entries.length, 2, 'both sessions are left');
  assert.equal((await new Registry(store).list('clients')).length, 2, 'both instances are left');
}

const session = await store.openSession();
await store.put(`alive/${id}`, '', { session });
await new Registry(store).register('clients', { address: id });
void tasks.work(({ input }) => input ** 2, { concurrency: 2, signal: session.signal });
void watch();
export const questions = { verify };
