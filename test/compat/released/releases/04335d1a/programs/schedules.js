// Schedules in a queue and on a coordination store: their times, the ids of their jobs, versions, and one run among three replicas.
import assert from 'node:assert/strict';
import { memoryStore } from 'quorate/coordination';
import { openSchedule } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { done, fails, hasFields, until } from '../../../program-support/tools.js';

const jobs = memoryJobs({ onError: () => {} });
const reports = jobs.queue('reports');
await fails(() => reports.schedule('never', { cron: '0 0 31 2 *' }), 'invalid-option');
await reports.schedule('nightly', { cron: '0 3 * * *', zone: 'Asia/Kolkata', version: 2 });
await reports.schedule('nightly', { cron: '@hourly', version: 1 });
const [nightly] = await reports.schedules();
assert.match(new Date(nightly.next).toISOString(), /T21:30:00.000Z$/);
hasFields(nightly, { name: 'string', definition: 'object', missed: 'number', skipped: 'number' });
await reports.unschedule('nightly');
assert.deepEqual(await reports.schedules(), []);

const ticks = jobs.queue('ticks');
await ticks.schedule('tick', { everyMs: 200, input: { page: 1 }, missed: 'all' });
const { id, key, slot, input } = await new Promise((resolve) => ticks.work(resolve));
assert.deepEqual(
  [id, key, slot % 200, input],
  [`tick@${new Date(slot).toISOString()}`, 'schedule:tick', 0, { page: 1 }],
);
await jobs.close();

const store = memoryStore();
const slots = [];
const open = () => openSchedule(store, 'tick', { everyMs: 200, missed: 'all' }, (run) => void slots.push(run.slot));
const replicas = await Promise.all([open(), open(), open()]);
await until('three slots run', () => slots.length >= 3);
assert.deepEqual(slots.slice(1, 3), [slots[0] + 200, slots[0] + 400]);
for (const replica of replicas) await replica.close();
await store.close();
done();
