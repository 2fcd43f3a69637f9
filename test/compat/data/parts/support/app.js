// The data that an app stores on any engine: a key, a lock's token, rate limits, binary records, waiting sagas, and the
// job features of 0.3.0.
import assert from 'node:assert/strict';
import { openApp } from 'quorate/app';
import { Mutex } from 'quorate/coordination';
import { saga } from 'quorate/transaction';
import { storedIn } from './engine.js';
import { checkJobControls, makeJobControls } from './jobs.js';
import { checkLimits, makeLimits } from './limits.js';
import { checkBytes, makeBytes } from './streams.js';
import { KEEP_MS, same, until } from './tools.js';

const order = saga(
  'order',
  async (step) => {
    await step.sleep('pause', 1);
    return [await step.event('paid'), await step.event('shipped'), await step.event('rated')];
  },
  { timeoutMs: Infinity },
);
const nap = saga('nap', (step) => step.sleep('nap', KEEP_MS / 2), { timeoutMs: Infinity });

/** Opens an app that runs the sagas of this file. */
export async function openWithSagas(url, options) {
  const app = await openApp(url, { ...options, coordinator: { keepMs: KEEP_MS } });
  app.sagas.work([order, nap]);
  return app;
}

const limitsOf =
  (app, name) =>
  ({ name: limit = 'all', ...rule }) =>
    app.rateLimiter(`${name}-${limit}`, rule);
const nextToken = (app, name) => new Mutex(app.store, name, { unsafe: true }).run(({ token }) => token);

async function makeSagas(sagas, name) {
  await sagas.start(order, `${name}-order`);
  await sagas.send(`${name}-order`, 'paid', name);
  await sagas.send(`${name}-order`, 'rated', 5); // stays unread
  await sagas.start(nap, `${name}-nap`);
  const waits = {};
  for (const id of [`${name}-order`, `${name}-nap`]) {
    await until(`${id} is suspended`, async () => (await sagas.operator.get(id)).dueInMs > 60_000);
    waits[id] = (await sagas.operator.get(id)).waits;
  }
  return waits;
}

async function checkSagas(sagas, name, waits) {
  const timeless = ({ type, name, endsInMs }) => [type, name, endsInMs > 0];
  for (const [id, expected] of Object.entries(waits))
    same((await sagas.operator.get(id)).waits.map(timeless), expected.map(timeless), `what ${id} waits for`);
  await sagas.send(`${name}-order`, 'shipped', 'today');
  same(
    await sagas.result(`${name}-order`, { signal: AbortSignal.timeout(60_000) }),
    [name, 'today', 5],
    'the events of a saga',
  );
}

/** @param name - separates several sets of data in one app */
export async function makeApp(app, name, hasSagas = true) {
  await app.store.put(name, 'written');
  return {
    name,
    token: String(await nextToken(app, name)),
    limits: await makeLimits(limitsOf(app, name)),
    bytes: await makeBytes(app.streams, name),
    waits: hasSagas ? await makeSagas(app.sagas, name) : null,
    jobs: await makeJobControls(app.jobs, name),
  };
}

export async function checkApp(app, { name, token, limits, bytes, waits, jobs }) {
  same((await app.store.get(name)).text, 'written', 'a key');
  assert.ok((await nextToken(app, name)) > BigInt(token), 'fencing tokens keep rising');
  await checkLimits(limitsOf(app, name), limits);
  await checkBytes(app.streams, bytes);
  if (waits !== null) await checkSagas(app.sagas, name, waits);
  await checkJobControls(app.jobs, jobs);
}

/**
 * Defines `make` and `check` for an app on a database server.
 * @param start - as for `storedIn`; the engine also has a `url`
 */
export function appIn(start, { hasSagas = true } = {}) {
  const open = ({ url }) => (hasSagas ? openWithSagas(url) : openApp(url));
  return storedIn(start, { app: [open, (app) => makeApp(app, 'shop', hasSagas), checkApp] });
}
