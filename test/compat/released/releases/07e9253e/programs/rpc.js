// With `parseOutput: 'server'`, an output is parsed once, and its dates and buffers keep their types.
import assert from 'node:assert/strict';
import { defineService, implement, method, rpcClient, rpcServer, type } from 'quorate/rpc';
import { MemoryNetwork } from 'quorate/transport/memory';
import { z } from 'zod';
import { done, fails } from '../../../program-support/tools.js';

const receipt = z.object({
  euros: z.number().transform((cents) => cents / 100),
  at: z.date(),
  pdf: z.instanceof(Buffer),
});
const methods = { pay: method({ input: type(), output: receipt }) };
const shop = defineService('shop', methods, { parseOutput: 'server' });
const details = { at: new Date(7), pdf: Buffer.from([0, 255]) };
const network = new MemoryNetwork();
const services = [implement(shop, { pay: (cents) => ({ euros: cents, ...details, card: 'secret' }) })];
const server = rpcServer({ services, onError() {} });
server.listen(network.transport('server'));
const client = rpcClient({ transport: network.transport('web'), servers: ['server'] });

assert.deepEqual(await client.service(shop).pay(250), { euros: 2.5, ...details });
await fails(() => client.service(shop).pay('much'), 'internal');
await fails(() => client.service(defineService('shop', methods)).pay(250), 'invalid-output');
for (const one of [client, server]) await one.close();
done();
