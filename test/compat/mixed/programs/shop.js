// The app of scenarios/app.mjs and scenarios/servers.mjs.
import { openApp } from 'quorate/app';
import { counter, defineState } from 'quorate/state';
import { saga } from 'quorate/transaction';
import { settings, timeoutMs } from './ipc.js';

const { url, secret } = settings;
export const hasState = url.startsWith('quorate:');
export const hasSagas = !url.startsWith('redis:');

const state = defineState(
  { total: counter() },
  { bill: ({ total, context }) => void context.addJob('bills', total.add()) },
  { total: ({ total }) => total.value },
);
export const order = saga(
  'order',
  async (step, number) => [await step('reserve', () => number, { undo() {} }), await step.event('paid')],
  { timeoutMs: Infinity },
);

export async function openShop(options) {
  const app = await openApp(url, { timeoutMs, ...(hasState && { state, secret }), ...options });
  if (hasSagas) app.sagas.work([order]);
  return app;
}
