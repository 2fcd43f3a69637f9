// A client of an app. It runs the workloads of the store, jobs and streams, uses a shared rate limit, starts sagas that
// the other version finishes, and adds jobs from commands.
import assert from 'node:assert/strict';
import { app } from './app.js';
import * as jobs from './jobs-client.js';
import { settings, timeoutMs } from './ipc.js';
import { hasSagas, hasState, openShop, order } from './shop.js';
import * as store from './store-client.js';
import * as streams from './streams-client.js';

const { id } = settings;
const other = id === 'old' ? 'new' : 'old';
/** Allows one call per key in thirty years. */
const RULE = { limit: 1, windowMs: 1e12, whenAway: 'refuse', timeoutMs };
const limiter = app.rateLimiter('once', RULE);

export async function round(number) {
  await Promise.all([
    ...[store, jobs, streams].map((workload) => workload.round(number)),
    limiter.allow(`${id}-${number}`),
    hasSagas && app.sagas.start(order, `${id}-${number}`, number),
    hasState && app.state.bill(),
  ]);
}

/** Opens the app again, as after a rollback, and continues the other version's work. */
async function verifyReopened(rounds) {
  const reopened = await openShop();
  const once = reopened.rateLimiter('once', RULE);
  const verifyRound = async (_, number) => {
    const key = `${other}-${number}`;
    assert.equal(await once.allow(key), false, `both versions share the limit of ${key}`);
    if (!hasSagas) return;
    await reopened.sagas.send(key, 'paid', id);
    assert.deepEqual(await reopened.sagas.result(key), [number, id]);
  };
  await Promise.all(Array.from({ length: rounds[other] }, verifyRound));
  if (!hasState) return;
  const total = await reopened.state.total();
  assert.equal(total, rounds.old + rounds.new, 'each command is applied once');
  assert.equal((await reopened.jobs.queue('bills').counts()).waiting, total, 'each command added one job');
}

export const questions = {
  handled: streams.questions.handled,
  /** Returns the number of stream records. */
  async verify(rounds) {
    await Promise.all([store.questions.verify(rounds), jobs.questions.verify(rounds), verifyReopened(rounds)]);
    return streams.questions.verify(rounds);
  },
};
