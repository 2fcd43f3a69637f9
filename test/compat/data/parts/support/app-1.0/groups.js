// A group that is stuck on a record, an operator's request to skip it, and dead letters of which one was replayed.
import { commandLine } from '../command-line.js';
import { failUntilStuck } from '../stuck.js';
import { holds, plain, same, until } from '../tools.js';

const DEFINITION = { partitions: 1, maxBytes: 1e9 };
const CONSUMER = { ttlMs: 4000, onError() {} };
const recordsOf = (...ids) => ids.map((id) => ({ id, key: 'ann', data: id }));

export const stored = [
  'stuck',
  'canSkip',
  'since',
  'requests',
  'skip',
  'replay-dead',
  'deadLetterStreamId',
  'untilOffset',
  'onlyOffset',
  'deadAt',
];

async function makeStuck(streams, quorate) {
  await streams.stream('invoices', DEFINITION).append(recordsOf('good', 'bad', 'next'));
  const consumer = await failUntilStuck(streams, 'invoices', 'billing', 'bad');
  await consumer.close();
  await quorate('stream', 'skip', 'invoices', 'billing', '0', '1'); // no consumer is left to carry it out
  return (await consumer.group.status()).stuck;
}

async function makeLetters(streams, quorate) {
  const mails = streams.stream('mails', DEFINITION);
  await mails.append(recordsOf('first', 'second', 'third'));
  let isFixed = false;
  const send = () => isFixed || Promise.reject(new Error('no address'));
  const consumer = mails.consume('sender', send, { ...CONSUMER, maxAttempts: 1 });
  await consumer.group.untilCaughtUp();
  const letters = await consumer.group.deadLetters();
  isFixed = true;
  await quorate('stream', 'replay-dead', 'mails', 'sender', 'second'); // appends the other two again
  await until('the replay has ended', async () => (await consumer.group.status()).dead === 2);
  await consumer.close();
  return letters.filter(({ id }) => id !== 'second');
}

export async function make({ streams }, url) {
  const { output: quorate } = commandLine({ QUORATE_URL: url });
  const [stuck, letters] = await Promise.all([makeStuck(streams, quorate), makeLetters(streams, quorate)]);
  return plain({ stuck, letters });
}

export async function check({ streams }, { stuck, letters }) {
  const invoices = streams.stream('invoices', DEFINITION);
  holds((await invoices.group('billing').status()).stuck, stuck, 'the stuck record');
  const handled = [];
  const bill = ({ id }) => (id === 'bad' ? Promise.reject(new Error('no tax number')) : void handled.push(id));
  const { group } = invoices.consume('billing', bill, { ...CONSUMER, maxAttempts: Infinity });
  await until('the stored request skips the record', () => handled.length > 0);
  same(handled, ['next'], 'the records that the group had left');
  holds(await group.deadLetters(), [{ id: 'bad', error: stuck[0].error }], 'the skipped record');

  const mails = streams.stream('mails', DEFINITION);
  const sent = [];
  const sender = mails.consume('sender', ({ id }) => void sent.push(id), CONSUMER);
  await mails.append(recordsOf('fourth'));
  await sender.group.untilCaughtUp();
  same(sent, ['fourth'], 'the records handled after a finished replay');
  holds(await sender.group.deadLetters(), letters, 'the copied dead letters, with their original times');
}
