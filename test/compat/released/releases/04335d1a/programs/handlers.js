// Tasks that retry every error, delays that are over, and tests on a virtual clock.
import assert from 'node:assert/strict';
import { memoryStore, Tasks } from 'quorate/coordination';
import { FinalError } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { VirtualClock } from 'quorate/testing';
import { done } from '../../../program-support/tools.js';

const clock = new VirtualClock(0, Date.UTC(2027, 0, 1));
const tasks = new Tasks(memoryStore({ clock }), 'payments', { retryMs: 10, onError() {} });
const stop = new AbortController();
let calls = 0;
const pay = () => {
  if (++calls < 3) throw new Error('the saga aborted', { cause: new FinalError('no money yet') });
};
await tasks.add('ann', 1);
void tasks.work(pay, { signal: stop.signal });
await clock.run(60_000);
stop.abort();
assert.equal(calls, 3);

const queue = memoryJobs({ clock }).queue('mails');
for (const options of [{ delay: 0 }, { delay: undefined }, { delay: -5 }, { delay: '0' }, { run_at: new Date(5) }])
  await queue.add(1, options);
assert.equal((await queue.counts()).delayed, 0);

// The rejection gets its handler only after the run, and the loop rests only once the timer has fired.
const late = new Promise((_, reject) => clock.after(5, () => reject(new Error('late'))));
const until = clock.now() + 5;
const spin = async () => {
  while (clock.now() < until) await Promise.resolve();
};
await Promise.all([spin(), clock.run(10)]);
await assert.rejects(late);
done();
