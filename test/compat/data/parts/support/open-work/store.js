// Stored idempotency keys with a response and an error, and settings whose `check` converts values.
import assert from 'node:assert/strict';
import { Settings } from 'quorate/coordination';
import {
  defineService,
  idempotencyKeys,
  implement,
  method,
  RequestError,
  rpcClient,
  rpcServer,
  type,
} from 'quorate/rpc';
import { MemoryNetwork } from 'quorate/transport/memory';
import { KEEP_MS, same } from '../tools.js';

const shop = defineService('shop', { pay: method({ input: type(), output: type() }) }, { exact: true });
const DECLINED = { code: 'declined', message: 'no answer from the bank', outcome: 'unknown', details: { bank: 7 } };

function serve(store, pay) {
  const network = new MemoryNetwork();
  const middleware = [idempotencyKeys({ store, ttlMs: KEEP_MS, owner: () => 'ann' })];
  rpcServer({ middleware, services: [implement(shop, { pay })] }).listen(network.transport('server'));
  const client = rpcClient({ transport: network.transport('web'), servers: ['server'] }).service(shop);
  return (key, amount) => client.pay(amount, { timeoutMs: 60_000, metadata: { 'idempotency-key': key } });
}

const settingsOf = (store) =>
  new Settings(store, 'shop', { initial: { price: 0 }, check: ({ price }) => ({ price: 100 * price }) });

export const stored = [
  /idempotency\/keys\//,
  /idempotency\/expiry\//,
  'inputSum',
  'expiresAt',
  'aliveUntil',
  /"price\\*":3\}/,
];

export async function make({ store }) {
  const { code, message, ...options } = DECLINED;
  const pay = serve(store, (amount) =>
    amount > 0 ? { charged: amount } : Promise.reject(new RequestError(code, message, options)),
  );
  await pay('paid', 30);
  await assert.rejects(pay('declined', 0), DECLINED);
  for (const price of [2, 3]) await settingsOf(store).set({ price });
  return { revision: String(await store.put('latest', '')) };
}

export async function check({ store }, { revision }) {
  const pay = serve(store, () => 'ran again');
  same(await pay('paid', 30), { charged: 30 }, 'the stored response');
  await assert.rejects(pay('declined', 0), DECLINED);
  await assert.rejects(pay('paid', 31), { code: 'key-reused' });
  same((await settingsOf(store).get()).value, { price: 300 }, 'the converted settings');
  same((await settingsOf(store).rollback(1)).value, { price: 200 }, 'the converted settings after a rollback');
  assert.ok((await store.put('latest', '')) > BigInt(revision), 'revisions keep rising');
}
