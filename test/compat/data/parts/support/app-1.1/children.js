// Open and aborting parent sagas, with children that have not begun, wait, confirm, compensate or have ended.
import assert from 'node:assert/strict';
import { FinalError, saga } from 'quorate/transaction';
import { holds, plain, same } from '../tools.js';
import { resultOf, untilSuspended, withStack } from './tools.js';

const IDS = ['order', 'order/desk', 'order/bomb', 'tracking-7', 'order/vase', 'refund', 'refund/glass', 'gift'];

/** @param record - gets each effect, and throws if that effect fails */
function defineSagas(record) {
  const parcel = saga('parcel', async (step, item) => {
    if (item === 'bomb') throw withStack(new FinalError('not allowed'));
    await step('book', {
      run: () => record(`book ${item}`),
      confirm: () => record(`confirm ${item}`),
      cancel: () => record(`cancel ${item}`),
    });
    const needsAddress = item === 'lamp' || item === 'glass';
    return `${item} to ${needsAddress ? (await step.select({ events: ['address'] })).value : 'the shop'}`;
  });
  const label = saga('label', (step, text) => step('print', () => `label for ${text}`));
  const order = saga('order', async (step) => [
    await step.child('desk', parcel, 'desk'),
    await step.child('bomb', parcel, 'bomb').catch(({ code }) => code),
    ...(await Promise.all([
      step.child('lamp', parcel, 'lamp', { id: 'tracking-7' }),
      step.child('vase', parcel, 'vase'),
      step.child('label', label, 'ann'),
    ])),
  ]);
  const refund = saga('refund', async (step) => {
    await step.child('chair', parcel, 'chair', { undo: (result) => record(`recall ${result}`) });
    await step.child('glass', parcel, 'glass');
  });
  const card = saga('card', async (step) => (await step.select({ events: ['text'] })).value);
  const gift = saga('gift', (step) => step.child('card', card));
  return { parcel, label, order, refund, card, gift };
}

const readRelatives = (sagas) =>
  Promise.all(
    IDS.map(async (id) => {
      const { state, parent, children } = await sagas.operator.get(id);
      return { id, state, parent, children: children?.toSorted((a, b) => a.id.localeCompare(b.id)) };
    }),
  );

export const stored = ['parent', 'child', 'childCheckAgeMs', /~child s /, /~child a /, /~child e /, /~child w /];

export async function make({ sagas }) {
  const { parcel, order, refund, card, gift } = defineSagas((effect) => {
    if (effect === 'confirm vase' || effect === 'cancel glass') throw withStack(new FinalError('the carrier is down'));
  });
  sagas.work([parcel, order, refund, card]); // without `label`, which therefore never begins
  const giftWorker = sagas.work([gift]);
  await Promise.all([order, refund, gift].map((parent) => sagas.start(parent, parent.name)));
  for (const id of ['tracking-7', 'order', 'refund/glass', 'refund', 'gift']) await untilSuspended(sagas, id);

  await giftWorker.close(); // so that only the child's record in the parent has the result
  await sagas.send('gift/card', 'text', 'best wishes');
  await resultOf(sagas, 'gift/card');

  await sagas.operator.abort('refund', 'the customer has left');
  for (const id of ['order/vase', 'refund/glass']) await untilSuspended(sagas, id, ({ problem }) => problem);
  await untilSuspended(sagas, 'refund');
  return plain(await readRelatives(sagas));
}

export async function check({ sagas }, relatives) {
  // After an hour, a parent asks the store about its children, which would hide a lost link. So read the links first.
  holds(await readRelatives(sagas), relatives, 'the parents and children');
  const effects = [];
  sagas.work(Object.values(defineSagas((effect) => void effects.push(effect))));
  same(await resultOf(sagas, 'gift'), 'best wishes', 'the result of a child that ended while its parent had no worker');

  await sagas.operator.retry('order/vase');
  await sagas.send('tracking-7', 'address', 'ann');
  const results = ['desk to the shop', 'transaction-aborted', 'lamp to ann', 'vase to the shop', 'label for ann'];
  same(await resultOf(sagas, 'order'), results, 'the results of the children');

  await sagas.operator.retry('refund/glass');
  await assert.rejects(resultOf(sagas, 'refund'), /the customer has left/);
  const remaining = ['cancel glass', 'confirm lamp', 'confirm vase', 'recall chair to the shop'];
  same(effects.toSorted(), remaining, 'the effects that were left');
}
