// Queues as the guide shows them, in memory and in SQLite: order, priorities, retries, dead letters, children, transactions.
import assert from 'node:assert/strict';
import Sqlite from 'libsql';
import { FinalError } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { sqlJobs } from 'quorate/jobs/sql';
import { sqliteDatabase } from 'quorate/sql';
import { z } from 'zod';
import { done, fails, hasFields } from '../../../program-support/tools.js';

async function adding(jobs) {
  const mails = jobs.queue('mails', { input: z.object({ to: z.email(), at: z.coerce.date() }), maxJobs: 5 });
  const input = { to: 'ann@example.com', at: new Date(7) };
  await fails(() => mails.add({ to: 'nobody' }), 'invalid-input');
  await mails.addMany([
    { input, id: 'first', key: 'ann' },
    { input, id: 'second', key: 'ann', priority: 9 },
    { input, id: 'idle', priority: -1 },
    { input, id: 'urgent', priority: 5 },
  ]);
  assert.equal((await mails.add(input, { id: 'first' })).isNew, false);
  await mails.add(input, { id: 'later', delayMs: 3_600_000 });
  await fails(() => mails.add(input), 'queue-full');
  const order = [];
  const limited = jobs.queue('mails', { input: z.object({ at: z.coerce.date() }), limits: { concurrency: 1 } });
  const worker = limited.work(({ id, input }) => order.push(id) && input.at.getTime(), { concurrency: 8 });
  assert.equal(await mails.result('idle'), 7);
  assert.deepEqual(order, ['urgent', 'first', 'second', 'idle']);
  await worker.close();
  const { waiting, delayed, done: finished } = await mails.counts();
  assert.deepEqual([waiting, delayed, finished], [1, 1, 4]);
  await fails(() => mails.result('unknown'), 'not-found');
}

async function failing(jobs) {
  const imports = jobs.queue('imports', { maxAttempts: 3, backoffMs: 1 });
  const reported = [];
  let isMended = false;
  const handler = async (job) => {
    if (job.input === 'final' && !isMended) throw new FinalError('there is no such list');
    const page = Number(job.lastCheckpoint ?? 0) + 1;
    job.progress({ page });
    await job.checkpoint(page);
    if (page < job.input) throw new Error('status 503');
    return page;
  };
  imports.work(handler, { onError: (_, job) => reported.push(job.id) });
  for (const input of [3, 4, 'final']) await imports.add(input, { id: `${input}`, key: 'list' });
  assert.equal(await imports.result('3'), 3);
  for (const id of ['4', 'final']) await fails(() => imports.result(id), 'job-failed');
  assert.deepEqual(reported, ['3', '3', '4', '4', '4', 'final']);
  const { jobs: dead } = await imports.list('dead');
  assert.deepEqual(
    dead.map(({ input }) => input),
    ['final', 4],
  );
  hasFields(dead[0].error, { message: 'string', stack: 'string' });
  isMended = true;
  await imports.retry(['final']);
  assert.equal(await imports.result('final'), 1);
}

async function children(jobs) {
  const albums = jobs.queue('albums');
  const photos = jobs.queue('photos');
  const { id } = await albums.add('summer', { children: ['a.jpg', '', 'long.jpg'].map((file) => photos.child(file)) });
  albums.work(async (job) => (await job.children()).map(({ status, value }) => value ?? status));
  photos.work(({ input }) => input.length || Promise.reject(new FinalError('empty')), { onError: () => {} });
  assert.deepEqual(await albums.result(id), [5, 'rejected', 8]);
}

const database = sqliteDatabase(new Sqlite(':memory:'));
const inSql = sqlJobs({ database });
const engines = [memoryJobs(), inSql];
for (const jobs of engines) for (const use of [adding, failing, children]) await use(jobs);

const orders = inSql.queue('orders');
await database.transaction((query) => orders.add('kept', { query }));
await assert.rejects(database.transaction((query) => orders.add('undone', { query }).then(() => query('NOT SQL'))));
assert.deepEqual(
  (await orders.list('waiting')).jobs.map(({ input }) => input),
  ['kept'],
);
for (const jobs of engines) await jobs.close();
done();
