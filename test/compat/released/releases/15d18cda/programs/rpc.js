// An `exact` service validates its outputs, and two servers share idempotency keys through a store.
import assert from 'node:assert/strict';
import { memoryStore } from 'quorate/coordination';
import { defineService, idempotencyKeys, implement, method, rpcClient, rpcServer, type } from 'quorate/rpc';
import { MemoryNetwork } from 'quorate/transport/memory';
import { z } from 'zod';
import { done, fails } from '../../../program-support/tools.js';

const users = defineService(
  'users',
  { save: method({ input: type(), output: z.object({ name: z.string() }).nullish() }) },
  { exact: true },
);
const [network, store] = [new MemoryNetwork(), memoryStore()];
const opened = [store];
let calls = 0;
const [a, b] = ['a', 'b'].map((id) => {
  const services = [implement(users, { save: (user) => (calls++, user) })];
  const server = rpcServer({ services, middleware: [idempotencyKeys({ store, owner: () => 'ann' })], onError() {} });
  server.listen(network.transport(id));
  const client = rpcClient({ transport: network.transport(`client-${id}`), servers: [id] });
  opened.unshift(client, server);
  return client.service(users);
});

const metadata = { 'idempotency-key': 'signup-1' };
for (const { save } of [a, b])
  assert.deepEqual(await save({ name: 'ann', password: 'secret' }, { metadata }), { name: 'ann' });
assert.equal(calls, 1);
assert.deepEqual([await a.save(undefined), await a.save(null)], [undefined, null]);
await fails(() => a.save({ name: 7 }), 'internal');
for (const one of opened) await one.close();
done();
