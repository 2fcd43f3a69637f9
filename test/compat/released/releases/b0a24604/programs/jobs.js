// Jobs that are debounced, postponed, cancelled and cleared.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { RetryLaterError } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { done, fails, until } from '../../../program-support/tools.js';

const jobs = memoryJobs();
const index = jobs.queue('index', { maxAttempts: 1 });
const { id } = await index.add(1, { key: 'k' });
await index.add(2, { key: 'k', ifWaiting: 'replace' });
await index.add(3, { key: 'k', ifWaiting: 'keep' });
let runs = 0;
index.work(({ input }) => (++runs < 3 ? Promise.reject(new RetryLaterError({ delayMs: 1 })) : input));
assert.equal(await index.result(id), 2, 'a postponed job uses no attempt');

const reports = jobs.queue('reports');
for (const name of ['a', 'b', 'c']) await reports.add(null, { id: name, key: 'k' });
let signal;
reports.work((job) => once((signal = job.signal), 'abort').then(() => signal.throwIfAborted()), { onError() {} });
await until('a report runs', () => signal);
assert.equal((await reports.list('waiting', { key: 'k' })).jobs.length, 2);
assert.equal(await reports.clear(), 2);
assert.equal(await reports.cancel('a'), 1);
await fails(() => reports.result('a'), 'job-failed');
assert.equal(signal.reason.code, 'cancelled');
await jobs.close();
done();
