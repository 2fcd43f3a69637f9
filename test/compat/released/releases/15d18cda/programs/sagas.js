// `sagas.work`, a step timeout, and two results that differ from 0.3.0.
import assert from 'node:assert/strict';
import { openApp } from 'quorate/app';
import { RequestError } from 'quorate/rpc';
import { saga } from 'quorate/transaction';
import { done, until } from '../../../program-support/tools.js';

const app = await openApp('memory:', { log() {} });
const quote = saga('quote', (step) =>
  step('ask', () => new Promise(() => {}), { timeoutMs: 50 }).catch(({ code }) => code),
);
app.sagas.work([quote]);
assert.equal(await app.sagas.run(quote, 'quote'), 'timeout');

// After the pivot, steps are confirmed before the saga waits.
const captured = [];
const ride = saga('ride', async (step) => {
  let fare = 0;
  await step('hold', { run() {}, confirm: () => void captured.push(fare), cancel() {} });
  await step('unlock', () => {}, { pivot: true });
  fare = await step.event('ended');
  return fare;
});
app.sagas.work([ride]);
await app.sagas.start(ride, 'ride');
await until('the hold is confirmed', () => captured.length > 0);
await app.sagas.send('ride', 'ended', 750);
assert.deepEqual([await app.sagas.result('ride'), captured], [750, [0]]);

// A step is retried after `queue-full` from another process.
let attempts = 0;
const enqueue = () => (++attempts < 3 ? Promise.reject(new RequestError('queue-full', 'try later')) : 'added');
const signup = saga('signup', (step) => step('enqueue', enqueue).catch(() => 'fallback'));
app.sagas.work([signup]);
assert.equal(await app.sagas.run(signup, 'signup'), 'added');
await app.close();
done();
