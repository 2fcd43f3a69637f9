// Open sagas with versions, several runs, repeated events, a step timeout, bigints and a custom error.
import assert from 'node:assert/strict';
import { FinalError, saga } from 'quorate/transaction';
import { holds, KEEP_MS, never, same, until } from '../tools.js';

const AMOUNT = 2n ** 70n;
const calls = [];
let isResumed = false;

class SoldOut extends FinalError {
  stack = 'at buy (shop.js:1:1)';
}

const subscription = (version) =>
  saga(
    'subscription',
    async (step, payments) => {
      if (payments.length === 0) return step.continueAsNew([await step.event('paid')]);
      await step('bill', () => void calls.push('bill'));
      const rest = [await step.event('paid'), await step.event('paid')];
      await step.event('go');
      return { version: step.version, payments: [...payments, ...rest, await step.event('paid')] };
    },
    { version },
  );
const reminder = saga('reminder', async (step) => {
  await Promise.race([step.event('go'), step.sleep('patience', 1)]);
  return step.event('go');
});
const purchase = saga(
  'purchase',
  async (step, amount) => {
    const total = await step('price', () => (calls.push('price'), amount + 1n));
    const buy = () => Promise.reject(Object.assign(new SoldOut('none left'), { left: amount, since: new Date(7) }));
    const error = await step('buy', buy).catch((thrown) => thrown);
    await step.event('go');
    return [total, error instanceof SoldOut, error.left, error.since.getTime()];
  },
  { errors: { SoldOut } },
);
// The resumed code has a timeout of 1 ms, so its step succeeds only under the stored deadline.
const shipment = saga('shipment', (step) => {
  const ship = () =>
    isResumed ? new Promise((resolve) => setTimeout(resolve, 100, 'shipped')) : (calls.push('ship'), never());
  return step('ship', ship, { timeoutMs: isResumed ? 1 : KEEP_MS });
});
const unstarted = saga('unstarted', (step, input) => step('echo', () => input));

export const stored = [
  ...[/subscription~v2/, /~run/, /bill ?~\d+\.\d+/, /~event paid ~3/, 'firstToken', 'received', 'sequence', 'slot'],
  ...['untilAgeMs', 'bigints', 'dates', 'listed'],
];

export async function make({ sagas }) {
  const secondVersion = subscription(2);
  sagas.work([secondVersion, reminder, purchase, shipment]);
  await sagas.start(secondVersion, 'subscription', []);
  for (const number of [1, 2, 3, 4]) await sagas.send('subscription', 'paid', number, { id: `payment-${number}` });
  await sagas.start(reminder, 'reminder');
  await sagas.start(purchase, 'purchase', AMOUNT);
  await sagas.start(shipment, 'shipment');
  // Up to 1.1.0, the second wait of `reminder` replaces the first. Later releases pause it.
  const isSuspended = ({ dueInMs, problem }) => dueInMs > 60_000 || problem?.includes('an earlier wait is open');
  for (const id of ['subscription', 'reminder', 'purchase'])
    await until(`${id} is suspended`, async () => isSuspended(await sagas.operator.get(id)));
  await until('the step with a timeout runs', () => calls.includes('ship'));
  await sagas.start(unstarted, 'unstarted', 'hello');
  holds(await sagas.operator.get('unstarted'), { state: 'open' }, 'a saga without a worker');
}

export async function check({ sagas }) {
  isResumed = true;
  holds(await sagas.operator.get('unstarted'), { state: 'open' }, 'a saga without a worker');
  sagas.work([subscription(3), reminder, purchase, shipment, unstarted]);
  for (const id of ['subscription', 'reminder', 'purchase']) await sagas.send(id, 'go', 'now');
  const result = (id) => sagas.result(id, { signal: AbortSignal.timeout(60_000) });
  same(await result('subscription'), { version: 2, payments: [1, 2, 3, 4] }, 'the version and the queued events');
  for (const number of [1, 4, 5])
    same(
      await sagas.send('subscription', 'paid', 0, { id: `payment-${number}` }),
      number < 5,
      `whether payment ${number} is known`,
    );
  same(await result('reminder'), 'now', 'the wait that replaced the loser of a race');
  assert.deepEqual(await result('purchase'), [AMOUNT + 1n, true, AMOUNT, 7]);
  same(await result('shipment'), 'shipped', 'the step with a timeout');
  same(await result('unstarted'), 'hello', 'the saga that was started without a worker');
  same(calls, [], 'finished steps that ran again');
}
