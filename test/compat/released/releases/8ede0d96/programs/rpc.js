// Calls between services over TCP and over HTTP: schemas, errors, deadlines, middleware, streams, a registry.
import assert from 'node:assert/strict';
import { memoryStore, Registry } from 'quorate/coordination';
import { RequestError } from 'quorate/host';
import { balancedFetch } from 'quorate/http';
import { fetchListener } from 'quorate/http/node';
import {
  authentication,
  callMetrics,
  defineService,
  idempotencyKeys,
  implement,
  method,
  rpcClient,
  rpcServer,
  type,
} from 'quorate/rpc';
import { httpClient, httpHandler } from 'quorate/rpc/http';
import { openTcpTransport } from 'quorate/transport/tcp';
import { z } from 'zod';
import { freeAddresses, serve } from '../../../program-support/ports.js';
import { done, fails } from '../../../program-support/tools.js';

const stock = defineService('stock', {
  reserve: method({ input: z.object({ item: z.string() }), output: type() }),
  who: method({ output: type(), idempotent: true }),
  hang: method({ timeoutMs: 100 }),
  count: method({ input: type(), output: type(), stream: 'server' }),
  sum: method({ input: type(), output: type(), stream: 'client' }),
});
const users = authentication(({ metadata }) => (metadata.authorization === 'Bearer a' ? { name: 'Ada' } : null));
const errors = [];
let left = 100;
const handlers = {
  reserve({ item }) {
    if (item === 'bug') throw new Error('for the log alone');
    if (item === 'gone') throw new RequestError('sold-out', 'none is left', { details: { item } });
    return { left: --left };
  },
  who: (_, context) => [users.of(context).name, context.timeLeftMs > 0, context.signal.aborted],
  hang: () => new Promise(() => {}),
  async *count(to) {
    for (let n = 0; n < to; n++) yield n;
  },
  async sum(numbers) {
    let sum = 0;
    for await (const n of numbers) sum += n;
    return sum;
  },
};
const middleware = [callMetrics(), users, idempotencyKeys()];
const server = rpcServer({
  services: [implement(stock, handlers)],
  middleware,
  onError: (error) => errors.push(error.message),
});

const { address } = await freeAddresses('address');
const listening = await openTcpTransport({
  id: address,
  cluster: 'shop',
  listen: { host: '127.0.0.1', port: Number(address.split(':')[1]) },
});
server.listen(listening);
const store = memoryStore();
await new Registry(store).register('stock', { address });
const transport = await openTcpTransport({ id: 'web', cluster: 'shop', listen: null });
const overTcp = rpcClient({ transport, servers: new Registry(store).endpoints('stock'), timeoutMs: 20_000 });
const web = await serve(fetchListener(httpHandler(server)));
const api = balancedFetch({ servers: [web.url] });

const metadata = { authorization: 'Bearer a' };
const as = { metadata, timeoutMs: 20_000 };
for (const [name, client] of Object.entries({ tcp: overTcp, http: httpClient({ fetch: api.fetch }) })) {
  const calls = client.service(stock);
  const once = { ...as, metadata: { ...metadata, 'idempotency-key': name } };
  assert.deepEqual(
    [await calls.reserve({ item: 'a' }, once), await calls.reserve({ item: 'a' }, once)],
    [{ left }, { left }],
  );
  assert.deepEqual(await calls.who(undefined, as), ['Ada', true, false]);
  await fails(() => calls.reserve({ item: 'a' }, { timeoutMs: 20_000 }), 'unauthenticated', 'failed');
  await fails(() => calls.reserve({ item: 1 }, as), 'invalid-input', 'failed');
  assert.deepEqual((await fails(() => calls.reserve({ item: 'gone' }, as), 'sold-out', 'failed')).details, {
    item: 'gone',
  });
  assert.doesNotMatch(
    (await fails(() => calls.reserve({ item: 'bug' }, as), 'internal', 'unknown')).message,
    /log alone/,
  );
  await fails(() => calls.hang(undefined, { metadata }), 'timeout');
  const counted = [];
  for await (const n of calls.count(3, as)) counted.push(n);
  assert.deepEqual(counted, [0, 1, 2]);
  assert.equal(await calls.sum((async function* () { yield* [1, 2, 3]; })(), as), 6); // prettier-ignore
}
assert.deepEqual([left, errors.filter((message) => message === 'for the log alone').length], [98, 2]);

// As curl asks.
const post = (path, body) =>
  fetch(`${web.url}/stock/${path}`, {
    method: 'POST',
    body,
    headers: { ...metadata, 'content-type': 'application/json' },
  });
assert.deepEqual(await (await post('reserve', '{"item":"a"}')).json(), { left: 97 });
const refused = await post('reserve', '{"item":"gone"}');
const { code, message, outcome, details } = await refused.json();
assert.deepEqual(
  [refused.status >= 400, code, message, outcome, details],
  [true, 'sold-out', 'none is left', 'failed', { item: 'gone' }],
);
assert.equal(await (await post('count', '2')).text(), '{"result":0}\n{"result":1}\n{"end":2}\n');

await overTcp.close();
await server.close({ timeoutMs: 100 });
await Promise.all([api.close(), web.stop(), transport.close(), listening.close(), store.close()]);
done();
