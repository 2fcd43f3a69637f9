// `ifWaiting` inside a transaction, and the health of a queue whose attempts keep failing.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { openApp } from 'quorate/app';
import { commandLine } from '../../../program-support/command-line.js';
import { done, folder, until } from '../../../program-support/tools.js';

const url = `sqlite:${join(folder(), 'app.db')}`;
const app = await openApp(url, { log() {} });

const index = app.jobs.queue('index');
const add = (input, query) => index.add(input, { key: 'post', ifWaiting: 'replace', query });
for (const input of ['draft', 'final']) await app.database.transaction((query) => add(input, query));
const rolledBack = (query) => add('abandoned', query).then(() => Promise.reject(new Error('rolled back')));
await assert.rejects(app.database.transaction(rolledBack), /rolled back/);
const inputs = [];
index.work(({ input }) => void inputs.push(input));
await until('the job has run', () => inputs.includes('final'));
assert.deepEqual(inputs, ['final']);

const mails = app.jobs.queue('mails', { maxAttempts: 1e6, backoffMs: 1, maxBackoffMs: 1 });
const worker = mails.work(() => Promise.reject(new Error('no address')), { onError() {} });
await mails.add(null, { id: 'welcome' });
const { id, attempts, error } = await until('the queue is failing', async () => (await mails.health()).failing);
await worker.close();
assert.deepEqual([id, attempts >= 10], ['welcome', true]);
assert.match(error, /no address/);
const { code, out } = await commandLine({ QUORATE_URL: url }).quorate('jobs', 'check');
assert.deepEqual([code, out.includes('no address')], [1, true], out);
await app.close();
done();
