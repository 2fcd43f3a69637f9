import { expect, it } from 'vitest';
import { openCoordinator, saga } from 'quorate/transaction';
import { partsOf } from '../../../src/services/app/create-app.ts';
import { openIncident } from './incident.ts';

const fail = () => Promise.reject(new Error('down'));
const order = saga('order', async (step) => {
  await step('reserve', { run() {}, confirm: fail, cancel() {} });
});

it('exports the counts of stored sagas from a process without a coordinator', async () => {
  const { app, clock, get, runSeconds } = await openIncident();
  const store = partsOf(app)!.engine.transactions!;
  await using other = openCoordinator({ store, clock, onError() {}, log() {} });
  other.work([order]);
  await other.start(order, 'o', undefined);
  await runSeconds(600);
  expect((await get('/metrics')).text).toContain('quorate_transactions_stuck{name="order"} 1');
  expect(partsOf(app)!.coordinator).toBeUndefined();
});

it('the saga timeline shows a repeatedly failing confirmation step as `retrying`', async () => {
  const { app, view, runSeconds } = await openIncident();
  app.sagas.work([order]);
  await app.sagas.start(order, 'o', undefined);
  await runSeconds(60);
  const { timeline } = await view('sagas/transaction?id=o');
  expect(timeline.at(-1)).toMatchObject({ type: 'confirmation', status: 'retrying' });
});
