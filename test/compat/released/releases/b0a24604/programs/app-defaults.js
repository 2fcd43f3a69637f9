// With its default options, an app outlasts an outage of an hour, and keeps a key while a timed-out handler still runs.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { openTestApp } from 'quorate/app/testing';

const MINUTE = 60_000;
let isDown = true;
const events = [];
function call(name) {
  if (isDown) throw new Error('the service is down');
  events.push(name);
}
const world = await openTestApp({ members: 1, seed: 7, onError() {} }, ({ jobs }) => {
  jobs.queue('mails').work(() => call('mail'));
  jobs
    .queue('slow')
    .work(({ id, input }) => sleep(input).then(() => events.push(id)), { timeoutMs: 1000, concurrency: 2 });
});
const { jobs } = world.client();
await jobs.queue('slow').add(2 * MINUTE, { id: 'timed out', key: 'ann', maxAttempts: 1 });
await jobs.queue('slow').add(1, { id: 'next', key: 'ann' });
const { id } = await jobs.queue('mails').add(null);
await world.advance(60 * MINUTE);
isDown = false;
await jobs.queue('mails').runNow(id);
await jobs.queue('mails').result(id);
assert.deepEqual(events, ['timed out', 'next', 'mail']);
await world.close();
