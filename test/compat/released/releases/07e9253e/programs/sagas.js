// `step.select`, `step.closeInbox`, `orNextRun`, and the compensation of a step whose error the saga catches.
import assert from 'node:assert/strict';
import { openApp } from 'quorate/app';
import { saga } from 'quorate/transaction';
import { done, fails, until } from '../../../program-support/tools.js';

const app = await openApp('memory:', { log() {} });
const { sagas } = app;

// `select` takes the oldest of its events, and `closeInbox` returns the others and refuses later ones.
const order = saga('order', async (step) => {
  const first = await step.select({ events: ['paid', 'withdrawn'] });
  const timedOut = await step.select({ events: ['shipped'], timeoutMs: 20 });
  const overdue = await step.select({ events: ['shipped'], untilAgeMs: 1 });
  const rest = await step.closeInbox();
  const isAccepted = await step('send', () => sagas.send('order', 'paid', 30, { id: 'late' }));
  assert.equal(typeof first.ageMs, 'number');
  return { events: [first, ...rest].map(({ name, value }) => [name, value]), timedOut, overdue, isAccepted };
});
const events = [
  ['rated', 5],
  ['withdrawn', 'by ann'],
  ['paid', 20],
];
await sagas.start(order, 'order');
for (const [name, value] of [...events, ...events])
  assert.equal(await sagas.send('order', name, value, { id: name }), true);
sagas.work([order]);
assert.deepEqual(await sagas.result('order'), {
  events: [events[1], events[0], events[2]],
  timedOut: null,
  overdue: null,
  isAccepted: false,
});

// Past its pivot, a saga can be aborted only for its next run.
const months = [];
const membership = saga('membership', async (step, month) => {
  await step('charge', () => void months.push(month), { pivot: true });
  await step.select({ events: ['renew'] });
  return step.continueAsNew(month + 1);
});
sagas.work([membership]);
await sagas.start(membership, 'membership', 1);
await until('it is past its pivot', async () => (await sagas.operator.get('membership')).state === 'committing');
await fails(() => sagas.operator.abort('membership'), 'decided');
await sagas.operator.abort('membership', 'the member has left', { orNextRun: true });
await sagas.send('membership', 'renew');
await assert.rejects(sagas.result('membership'), /the member has left/);
assert.deepEqual(months, [1]);

// A failed step is compensated before the next step.
const calls = [];
const checkout = saga('checkout', async (step) => {
  const card = { run: () => Promise.reject(new Error('no answer')), cancel: () => void calls.push('refund') };
  await step('card', card, { maxAttempts: 1 }).catch(() => step('invoice', () => void calls.push('invoice')));
});
sagas.work([checkout]);
await sagas.run(checkout, 'checkout');
assert.deepEqual(calls, ['refund', 'invoice']);
await app.close();
done();
