// Stored idempotency keys with a `Buffer` and with an output that the server parsed, and settings with a generated
// default.
import assert from 'node:assert/strict';
import { Settings } from 'quorate/coordination';
import { defineService, idempotencyKeys, implement, method, rpcClient, rpcServer } from 'quorate/rpc';
import { MemoryNetwork } from 'quorate/transport/memory';
import { z } from 'zod';
import { KEEP_MS, same } from '../tools.js';

const receipt = z.object({ euros: z.number().transform((cents) => cents / 100), pdf: z.instanceof(Buffer) });
const PDF = Buffer.from([0, 255]);

function serve(store, options, pay) {
  const shop = defineService('shop', { pay: method({ output: receipt }) }, options);
  const network = new MemoryNetwork();
  const middleware = [idempotencyKeys({ store, ttlMs: KEEP_MS, owner: () => 'ann' })];
  rpcServer({ middleware, services: [implement(shop, { pay })] }).listen(network.transport('server'));
  const client = rpcClient({ transport: network.transport('web'), servers: ['server'] }).service(shop);
  return () => client.pay(undefined, { timeoutMs: 60_000, metadata: { 'idempotency-key': 'order-7' } });
}

const settingsOf = (store) =>
  new Settings(store, 'shop', {
    initial: { price: 0 },
    check: ({ price, salt = crypto.randomUUID() }) => ({ price: 100 * price, salt }),
  });

export const stored = ['parsed', 'buffers', 'salt'];

export async function make({ store }) {
  await serve(store, { parseOutput: 'server' }, () => ({ euros: 250, pdf: PDF }))();
  return { settings: (await settingsOf(store).set({ price: 3 })).value };
}

export async function check({ store }, { settings }) {
  const runAgain = () => ({ euros: 0, pdf: PDF });
  assert.deepEqual(await serve(store, { parseOutput: 'server' }, runAgain)(), { euros: 2.5, pdf: PDF });
  same((await settingsOf(store).get()).value, settings, 'the settings with a generated default');
}
