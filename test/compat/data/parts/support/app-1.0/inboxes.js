// Sagas that use `step.select` and `step.closeInbox`: in the middle of a wait, with a closed inbox, and finished.
import { saga } from 'quorate/transaction';
import { holds, KEEP_MS, plain, same, until } from '../tools.js';

const OPTIONS = { timeoutMs: Infinity };
const textOf = (event) => event && `${event.name} ${event.value}`;
const calls = [];

const auction = saga(
  'auction',
  async (step) => {
    const seen = [await step.select({ events: ['bid'], timeoutMs: 1 })];
    await step('open', () => void calls.push('open'));
    do seen.push(await step.select({ events: ['bid', 'end'], untilAgeMs: KEEP_MS / 2 }));
    while (seen.at(-1).name === 'bid');
    return [...seen, ...(await step.closeInbox())].map(textOf);
  },
  OPTIONS,
);
// Its second run closes the inbox, and then fails until the check resumes it.
const refund = saga(
  'refund',
  async (step, first) => {
    if (first === null) return step.continueAsNew(textOf(await step.select({ events: ['withdrawn'] })));
    const late = await step.closeInbox();
    await step('announce', () => {}, { pivot: true });
    await step('refund', () => calls.includes('resume') || Promise.reject(new Error('the bank is closed')), {
      maxAttempts: 1,
    });
    return [first, ...late.map(textOf)];
  },
  OPTIONS,
);

export const stored = [/~listen bid/, 'events', 'isLast', 'isBatched', 'untilAgeMs'];

/** Sends bids that the auction takes, and questions that it leaves in its inbox. */
async function bid(sagas, id) {
  const opened = calls.length;
  await sagas.start(auction, id);
  await until(`${id} is open`, () => calls.length > opened);
  await sagas.send(id, 'bid', 10, { id: 'bid-10' });
  await Promise.all([1, 2, 3].map((number) => sagas.send(id, 'question', number, { id: `question-${number}` })));
  await sagas.send(id, 'bid', 20, { id: 'bid-20' });
}

const resultOf = (sagas, id) => sagas.result(id, { signal: AbortSignal.timeout(60_000) });

export async function make({ sagas }) {
  await sagas.start(refund, 'closed', null);
  await sagas.send('closed', 'paid', 7, { id: 'payment-7' });
  await sagas.send('closed', 'withdrawn', 'by ann');
  sagas.work([auction, refund]);
  await bid(sagas, 'waiting');
  await bid(sagas, 'finished');
  await sagas.send('finished', 'end', 'sold');
  await resultOf(sagas, 'finished');
  await until('the auction is suspended', async () => (await sagas.operator.get('waiting')).dueInMs > 60_000);
  await until('the refund has failed', async () => (await sagas.operator.get('closed')).problem);
  return plain({ waits: (await sagas.operator.get('waiting')).waits.map(({ endsInMs, ...wait }) => wait) });
}

export async function check({ sagas }, { waits }) {
  holds((await sagas.operator.get('waiting')).waits, waits, 'what the auction waits for');
  const pay = (number) => sagas.send('closed', 'paid', number, { id: `payment-${number}` });
  same([await pay(7), await pay(8)], [true, false], 'a redelivered and a new event for a closed inbox');
  calls.push('resume');
  await sagas.operator.retry('closed');
  sagas.work([auction, refund]);
  same(await resultOf(sagas, 'closed'), ['withdrawn by ann', 'paid 7'], 'the events that closeInbox had returned');

  const result = (...bids) => [
    null,
    ...bids.map((amount) => `bid ${amount}`),
    'end sold',
    'question 1',
    'question 2',
    'question 3',
  ];
  const send = (id, amount) => sagas.send(id, 'bid', amount, { id: `bid-${amount}` });
  for (const amount of [20, 30]) same(await send('waiting', amount), true, `whether the bid of ${amount} is accepted`);
  await sagas.send('waiting', 'end', 'sold');
  same(await resultOf(sagas, 'waiting'), result(10, 20, 30), 'the events of the resumed auction');
  same(await resultOf(sagas, 'finished'), result(10, 20), 'the events of the finished auction');
  same([await send('finished', 20), await send('finished', 30)], [true, false], 'a redelivered and a late bid');
  same(calls, ['resume'], 'finished steps that ran again');
}
