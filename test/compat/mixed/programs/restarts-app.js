// One process of scenarios/restarts.mjs. It runs workers, a consumer and sagas, and is a member if the app is embedded.
import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { openApp } from 'quorate/app';
import { Mutex } from 'quorate/coordination';
import { FinalError, RetryLaterError } from 'quorate/jobs';
import { saga } from 'quorate/transaction';
import { until } from '../../lib/waiting.mjs';
import { answer, settings, timeoutMs } from './ipc.js';

const { url, id, directory, trace } = settings;
const HOUR_MS = 3_600_000;
const LEASE_MS = 5000;
const ITEMS_PER_ROUND = 5;
const JOB_KINDS = ['postponed', 'dead', 'cancelled', 'parent'];

const order = saga('order', async (step, round) => [await step('reserve', () => round), await step.event('paid')]);
const subscription = saga(
  'subscription',
  async (step, input) =>
    typeof input === 'bigint' ? [Number(input), await step.event('paid')] : step.continueAsNew(BigInt(input)),
  { version: 2 },
);
const booking = saga('booking', async (step, round) => {
  const { value } = await step.select({ events: ['paid', 'withdrawn'], untilAgeMs: HOUR_MS });
  return [round, value, ...(await step.closeInbox())];
});
const sagas = url.startsWith('redis:') ? [] : [order, subscription, booking];
const app = await openApp(url, {
  timeoutMs,
  ...(sagas.length > 0 && { coordinator: { leaseMs: LEASE_MS } }),
  ...(url.startsWith('quorate:') && { id, directory, snapshotEveryEntries: 50, trailingEntries: 10 }),
});
if (sagas.length > 0) app.sagas.work(sagas);
process.once('SIGTERM', () => app.close().then(() => process.exit(0)));

const note = (kind, value) => appendFileSync(trace, `${kind} ${value}\n`);
const mails = app.jobs.queue('mails');
const tasks = app.jobs.queue('tasks', { keep: { done: { maxAgeMs: HOUR_MS }, dead: { maxAgeMs: HOUR_MS } } });
const events = app.streams.stream('events', { partitions: 1 });
const limiter = app.rateLimiter('twice', { limit: 2, windowMs: 1e12, whenAway: 'refuse', timeoutMs });
const noteLockToken = () =>
  new Mutex(app.store, 'report', { unsafe: true }).run(({ token }) => note('lock-token', token));

// The pauses leave a backlog, and often a running handler, when the process stops.
mails.work(({ input, token }) => (note('job-token', token), pause(100).then(() => note('job', input))), {
  ttlMs: LEASE_MS,
});
events.consume('billing', ({ data }) => pause(100).then(() => note('record', data)), { ttlMs: LEASE_MS });
tasks.work(
  async ({ input: { kind, round } }) => {
    if (await app.store.get(`finishing-${round}`)) return kind;
    throw kind === 'dead' ? new FinalError('too early') : new RetryLaterError({ delayMs: 1000 });
  },
  { ttlMs: LEASE_MS, concurrency: 4, onError() {} },
);

const debounce = (kind, round, delayMs) =>
  tasks.add({ kind, round }, { key: `${round}`, delayMs, ifWaiting: 'replace' });

answer({
  /** Starts a round's work, and returns the numbers added as jobs and as records. */
  async begin(round) {
    for (const one of sagas) await app.sagas.start(one, `${one.name}-${round}`, round);
    const options = { cancelled: { delayMs: HOUR_MS }, parent: { children: [tasks.child({ kind: 'child', round })] } };
    for (const kind of JOB_KINDS) await tasks.add({ kind, round }, { id: `${kind}-${round}`, ...options[kind] });
    await tasks.cancel(`cancelled-${round}`);
    await debounce('draft', round, HOUR_MS);
    await until('a job is dead', async () => (await tasks.get(`dead-${round}`)).state === 'dead');
    await limiter.allow(`${round}`);
    await noteLockToken();
    const numbers = Array.from({ length: ITEMS_PER_ROUND }, (_, at) => round * ITEMS_PER_ROUND + at);
    for (const data of numbers)
      await Promise.all([mails.add(data, { key: 'ann' }), events.append({ key: 'ann', data })]);
    return numbers;
  },

  async finish(round) {
    await app.store.put(`finishing-${round}`, '');
    for (const { name } of sagas) await app.sagas.send(`${name}-${round}`, 'paid', id);
    await tasks.retry([`dead-${round}`, `cancelled-${round}`]);
    await tasks.runNow(`cancelled-${round}`);
    assert.equal(await tasks.result((await debounce('final', round, 0)).id), 'final');
    for (const kind of JOB_KINDS) assert.equal(await tasks.result(`${kind}-${round}`), kind);
    for (const { name } of sagas) assert.deepEqual(await app.sagas.result(`${name}-${round}`), [round, id]);
    assert.deepEqual([await limiter.allow(`${round}`), await limiter.allow(`${round}`)], [true, false]);
    await noteLockToken();
  },
});
