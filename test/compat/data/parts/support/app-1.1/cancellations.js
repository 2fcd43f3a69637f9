// Sagas with `cancelOn`: one whose step is in a backoff of 15 to 30 years, and one whose step an event has cancelled.
import { saga } from 'quorate/transaction';
import { KEEP_MS, same } from '../tools.js';
import { resultOf, untilSuspended, withStack } from './tools.js';

const IDS = ['cancellable', 'cancelled'];

const report = saga(
  'report',
  async (step) => {
    const fail = () => Promise.reject(withStack(new Error('the disk is full')));
    const error = await step('export', fail, { cancelOn: ['cancel'], undo() {} }).catch((thrown) => thrown);
    await step.select({ events: ['close'] });
    return [error.code, error.details.event];
  },
  { firstPauseMs: KEEP_MS },
);

export const stored = ['cancelOn', 'slot'];

export async function make({ sagas }) {
  sagas.work([report]);
  for (const id of IDS) await sagas.start(report, id);
  for (const id of IDS) await untilSuspended(sagas, id);
  await sagas.send('cancelled', 'cancel');
  await untilSuspended(sagas, 'cancelled', ({ waits }) => waits);
}

export async function check({ sagas }, _, { problems }) {
  await untilSuspended(sagas, 'cancellable');
  sagas.work([report]);
  await sagas.send('cancellable', 'cancel'); // wakes the saga only because of the stored `cancelOn`
  await untilSuspended(sagas, 'cancellable', ({ waits }) => waits);
  for (const id of IDS) {
    await sagas.send(id, 'close');
    same(await resultOf(sagas, id), ['cancelled', 'cancel'], `the error of the step of ${id}`);
  }
  // The stored `slot` of the failed step marks its event as read.
  same(
    problems.filter(({ id }) => id === 'cancelled'),
    [],
    'the reports of unread events',
  );
}
