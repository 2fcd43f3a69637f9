// Sagas with a stored timeout, a trace context, an unknown outcome, an abort for the next run, and an unfinished
// `continueAsNew`.
import assert from 'node:assert/strict';
import { subscribe } from 'node:diagnostics_channel';
import { FinalError, saga } from 'quorate/transaction';
import { KEEP_MS, same, until } from '../tools.js';

const TRACEPARENT = '00-0123456789abcdef0123456789abcdef-0123456789abcdef-01';
const OPTIONS = { timeoutMs: Infinity };
const withStack = (error) => Object.assign(error, { stack: 'at charge (shop.js:1:1)' });

const delivery = (timeoutMs) =>
  saga(
    'delivery',
    async (step) => {
      const recipient = await step.event('go');
      return step('sign', () => recipient);
    },
    { timeoutMs },
  );
const payment = saga('payment', (step) =>
  step('charge', () => Promise.reject(withStack(new Error('the connection broke'))), { maxAttempts: 1 }),
);
const membership = saga(
  'membership',
  async (step, month) => {
    await step('charge', () => {}, { pivot: true });
    return month === 1 ? step.continueAsNew(await step.event('go')) : 'renewed';
  },
  OPTIONS,
);
const rental = saga(
  'rental',
  async (step, month) => {
    if (month > 1) return `month ${month}`;
    await step('hold', { run() {}, cancel() {}, confirm: () => Promise.reject(withStack(new FinalError('refused'))) });
    return step.continueAsNew(month + 1);
  },
  OPTIONS,
);

export const stored = ['sagaTimeoutMs', /~run trace/, 'isUnknown', /~abort/, /~continues/];

export async function make({ sagas }) {
  subscribe('tracing:quorate:saga-start:start', (event) => {
    if (event.id === 'delivery') event.traceparent = TRACEPARENT;
  });
  const patientDelivery = delivery(KEEP_MS);
  sagas.work([patientDelivery, payment, membership, rental]);
  await sagas.start(patientDelivery, 'delivery');
  await assert.rejects(sagas.run(payment, 'payment'), { outcome: 'unknown' });
  await sagas.start(membership, 'membership', 1);
  await sagas.start(rental, 'rental', 1);
  for (const id of ['delivery', 'membership'])
    await until(`${id} is suspended`, async () => (await sagas.operator.get(id)).dueInMs > 60_000);
  await sagas.operator.abort('membership', 'the member has left', { orNextRun: true });
  await until('the confirmation has failed', async () => (await sagas.operator.get('rental')).problem);
}

export async function check({ sagas }) {
  const traces = new Set();
  subscribe('tracing:quorate:saga-run:start', ({ id, traceparent }) => id === 'delivery' && traces.add(traceparent));
  await sagas.operator.settle('rental'); // before a worker can store the marker again
  // The resumed code has a timeout of 1 ms, so the delivery succeeds only under the stored timeout.
  sagas.work([delivery(1), payment, membership, rental]);
  const result = (id) => sagas.result(id, { signal: AbortSignal.timeout(60_000) });
  await sagas.send('delivery', 'go', 'ann');
  same(await result('delivery'), 'ann', 'the saga with a stored timeout');
  same([...traces], [TRACEPARENT], 'the trace of the resumed saga');
  await assert.rejects(result('payment'), { code: 'transaction-aborted', outcome: 'unknown' });
  await sagas.send('membership', 'go', 2);
  await assert.rejects(result('membership'), /the member has left/);
  same(await result('rental'), 'month 2', 'the saga that was settled in continueAsNew');
}
