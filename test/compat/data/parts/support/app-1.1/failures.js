// A saga that `pauseOnBug` has paused, a saga in a backoff with the stack of its step's error, and an aborted saga that
// has left an effect behind.
import assert from 'node:assert/strict';
import { FinalError, saga } from 'quorate/transaction';
import { holds, KEEP_MS, same } from '../tools.js';
import { readView, resultOf, STACK, untilSuspended, withStack } from './tools.js';

const invoice = (number, format) =>
  saga('invoice', async (step) => format(await step('number', () => number, { undo() {} })), { pauseOnBug: true });

const reminder = saga('reminder', (step) => step('mail', () => Promise.reject(withStack(new Error('no answer')))), {
  firstPauseMs: KEEP_MS,
});

const signup = saga('signup', async (step) => {
  await step('welcome', () => {}); // has no compensation
  throw withStack(new FinalError('the name is taken'));
});

export const stored = ['stack', 'leavesEffects'];

export async function make({ sagas }) {
  const broken = invoice(7, () => {
    throw withStack(new TypeError('format is not a function'));
  });
  sagas.work([broken, reminder, signup]);
  await sagas.start(reminder, 'reminder');
  await sagas.start(broken, 'invoice');
  await assert.rejects(sagas.run(signup, 'signup'), { outcome: 'unknown' });
  await untilSuspended(sagas, 'reminder');
  await untilSuspended(sagas, 'invoice', ({ problem }) => problem);
  return { problem: (await sagas.operator.get('invoice')).problem };
}

export async function check({ sagas }, { problem }) {
  await assert.rejects(resultOf(sagas, 'signup'), { code: 'transaction-aborted', outcome: 'unknown' });
  holds(await readView(sagas, 'transaction?id=reminder'), { stack: STACK }, 'the saga in a backoff');
  holds(await sagas.operator.get('invoice'), { state: 'open', problem }, 'the paused saga');
  sagas.work([invoice(8, (number) => `invoice ${number}`)]);
  await sagas.operator.retry('invoice');
  same(await resultOf(sagas, 'invoice'), 'invoice 7', 'the result of the fixed saga, from its stored step');
}
