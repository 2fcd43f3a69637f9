// An embedded app with full quotas, which has compacted finished sagas and evicted cancelled jobs.
import assert from 'node:assert/strict';
import { FinalError, saga } from 'quorate/transaction';
import { startEmbedded } from './support/embedded.js';
import { assertStored } from './support/stored-format.js';
import { holds, KEEP_MS, MAX_DELAY_MS, same, until } from './support/tools.js';

const order = saga('order', async (step) => {
  await step.event('paid');
  return step('charge', () => crypto.randomUUID());
});
const OPTIONS = { coordinator: { keepMs: KEEP_MS }, maxBytes: 48_000, log() {} };
const large = (id) => id.padEnd(800, '.');
const allow = (app) => app.rateLimiter('once', { limit: 1, windowMs: KEEP_MS, timeoutMs: 60_000 }).allow('ann');

/** Exceeds both quotas, and resolves with the results of the sagas by id. */
async function overfill({ sagas, jobs }, prefix) {
  const reminders = jobs.queue('reminders');
  const results = {};
  for (let number = 0; number < 12; number++) {
    const id = `${prefix}-${number}`;
    await sagas.start(order, id, large(id));
    await sagas.send(id, 'paid', large(id));
    results[id] = await sagas.result(id);
    await reminders.add(large(id).repeat(3), { id, delayMs: MAX_DELAY_MS });
    await reminders.cancel(id);
  }
  same(await reminders.get(`${prefix}-0`), null, 'the oldest cancelled job');
  return results;
}

export async function make(folder) {
  const engine = startEmbedded();
  const app = await engine.open(OPTIONS);
  app.sagas.work([order]);
  const reminders = app.jobs.queue('reminders');
  const error = Object.assign(new FinalError('no such address'), { stack: 'at send (mails.js:1:1)' });
  reminders.work(() => Promise.reject(error), { onError() {} });
  await reminders.add(null, { id: 'failed' });
  await until('the job is dead', async () => (await reminders.get('failed')).state === 'dead');
  await allow(app);
  const results = await overfill(app, 'first');
  await engine.dump(folder);
  assertStored(folder, [
    ...[
      /sagas.bytesByName\b/,
      /limits.bytesByName\b/,
      /compactable\b/,
      /compactableBytes\b/,
      /indexedUntil\b/,
      'inputChecksum',
      'resultChecksum',
    ],
    ...['keepsDead', 'failedUntil', 'history', 'uncountedDone', 'uncountedDead', 'doneBytes', 'cancelledBytes'],
  ]);
  return { results };
}

export async function check(folder, { results }) {
  const engine = startEmbedded();
  engine.load(folder);
  const app = await engine.open(OPTIONS);
  app.sagas.work([order]);
  holds(await app.jobs.queue('reminders').get('failed'), { state: 'dead' }, 'the failed job, which is never evicted');
  same(await allow(app), false, 'a call beyond the rate limit');
  await overfill(app, 'second');
  for (const [id, result] of Object.entries(results)) {
    same(await app.sagas.run(order, id, large(id)), result, `a repeated run of ${id}`);
    const isKnown = await app.sagas.send(id, 'paid', large(id)).catch(({ code }) => code === 'id-reused');
    same(isKnown, true, `a redelivered event of ${id}`);
    await assert.rejects(app.sagas.run(order, id, large('other')), { code: 'id-reused' });
  }
}
