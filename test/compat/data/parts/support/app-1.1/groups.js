// A stuck record and a dead letter with the stacks of their errors, and a request to retry the stuck record.
import { commandLine } from '../command-line.js';
import { failUntilStuck } from '../stuck.js';
import { holds, same, until } from '../tools.js';
import { readView, STACK, withStack } from './tools.js';

const DEFINITION = { partitions: 1, maxBytes: 1e9 };
const recordsOf = (...ids) => ids.map((id) => ({ id, key: 'ann', data: id }));
const fail = () => Promise.reject(withStack(new Error('no address')));

export const stored = ['stack', 'retryAtAttempts'];

export async function make({ streams }, { url }) {
  const invoices = streams.stream('invoices', DEFINITION);
  await invoices.append(recordsOf('bad', 'next'));
  const sender = invoices.consume('sender', fail, { maxAttempts: 1, onError() {} });
  await sender.group.untilCaughtUp();
  await sender.close();
  const billing = await failUntilStuck(streams, 'invoices', 'billing', 'bad', withStack(new Error('no tax number')));
  await billing.close();
  const { output: quorate } = commandLine({ [url.startsWith('nats:') ? 'QUORATE_STORE' : 'QUORATE_URL']: url });
  await quorate('stream', 'retry', 'invoices', 'billing', '0', '0'); // no consumer is left to carry it out
}

export async function check({ streams }) {
  const letter = await readView(streams, 'dead-letter?stream=invoices&group=sender&id=bad');
  holds(letter, { error: 'no address', stack: STACK }, 'the dead letter');
  const { stuck } = await readView(streams, 'group?stream=invoices&group=billing');
  holds(stuck, [{ id: 'bad', stack: STACK }], 'the stuck record');

  // A request to retry is stored as a `skip` with one more field, and must not be taken for a request to skip.
  const attempts = [];
  const bill = ({ id }) => (attempts.push(id) <= 3 ? fail() : undefined);
  const options = { maxAttempts: Infinity, backoffMs: 100, maxBackoffMs: 400, onError() {} };
  streams.stream('invoices', DEFINITION).consume('billing', bill, options);
  await until('the group has continued', () => attempts.includes('next'));
  same(attempts, ['bad', 'bad', 'bad', 'bad', 'next'], 'the attempts');
}
