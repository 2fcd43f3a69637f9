import { describe, expect, it } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { seededRandom } from '../../../src/entries/core.ts';
import { balancedFetch } from '../../../src/entries/http.ts';
import {
  authentication,
  defineService,
  implement,
  method,
  RequestError,
  rpcServer,
  type,
  type RpcClientOptions,
} from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { Scene } from './scene.ts';

const shop = defineService('shop', { get: method({ output: type<string>(), idempotent: true }) });
const serving = (get: () => string | Promise<string>) => implement(shop, { get });
const down = new Error('the database is down');

async function withBrokenServer(options: Partial<RpcClientOptions>) {
  const scene = new Scene();
  const broken = new Set(['a']);
  for (const id of 'abc')
    await scene.server(
      id,
      serving(() => (broken.has(id) ? Promise.reject(down) : id)),
      { onError() {} },
    );
  let draws = 0;
  const { get } = (await scene.client(['a', 'b', 'c'], { random: () => (draws++ * 0.618) % 1, ...options })).service(
    shop,
  );
  async function count(result: string): Promise<number> {
    let found = 0;
    for (let i = 0; i < 60; i++) found += Number((await scene.settled(get().catch(() => 'error'))) === result);
    return found;
  }
  return { scene, broken, count };
}

it('an RPC client avoids a repeatedly failing server until the server recovers', async () => {
  const { scene, broken, count } = await withBrokenServer({});
  expect(await count('error')).toBe(5);
  await scene.clock.run(15_000);
  expect(await count('error')).toBe(1);
  broken.clear();
  await scene.clock.run(15_000);
  expect(await count('a')).toBeGreaterThan(10);
});

it('an RPC client with a custom balancer does not eject failing servers', async () => {
  expect(await (await withBrokenServer({ balancer: new RoundRobin([]) })).count('error')).toBe(20);
});

it('an error thrown by the authentication callback is reported to `onError`', async () => {
  const [scene, errors] = [new Scene(), [] as unknown[]];
  const middleware = [authentication(() => Promise.reject(down))];
  await scene.server(
    'a',
    serving(() => ''),
    { middleware, onError: (error) => errors.push(error) },
  );
  await scene.rejection((await scene.client(['a'])).service(shop).get());
  expect(errors).toEqual([down]);
});

it('an RPC client hedges a call that began before any server was reachable', async () => {
  const scene = new Scene();
  const output = (await scene.client(['a', 'b'], { hedgeMs: 50 })).service(shop).get();
  await scene.clock.run(100);
  let calls = 0;
  const service = serving(() => (calls++ === 0 ? new Promise(() => {}) : 'hedge'));
  await Promise.all([scene.server('a', service), scene.server('b', service)]);
  expect(await scene.settled(output)).toBe('hedge');
});

it('closing an RPC server aborts `server.signal`, so that a long-running handler can stop early', async () => {
  const scene = new Scene();
  const server = await scene.server(
    'a',
    serving((): Promise<string> => sleep(scene.clock, 60_000, server.signal).then(String, () => 'stopped')),
  );
  const output = (await scene.client(['a'])).service(shop).get();
  await scene.clock.run(10);
  expect((await scene.settled(Promise.all([output, server.close()])))[0]).toBe('stopped');
});

it.each([
  [{}, 'done'],
  [{ timeoutMs: 30_000 }, 'error'],
])('a 32 s RPC call through balancedFetch(%o) ends with %s', async (options, expected) => {
  const scene = new Scene();
  const { clock } = scene;
  const handler = httpHandler(rpcServer({ clock, services: [serving(() => sleep(clock, 32_000).then(() => 'done'))] }));
  const { fetch } = balancedFetch({
    servers: ['http://a'],
    clock,
    fetch: (url, init) => handler(new Request(url, init)),
    ...options,
  });
  const output = httpClient({ fetch, clock }).service(shop).get(undefined, { timeoutMs: 120_000 });
  expect(await scene.settled(output.catch(() => 'error'))).toBe(expected);
});

it('`openTcpTransport` generates a unique id for each client-only transport', async () => {
  await using a = await openTcpTransport({ cluster: 'shop', listen: null });
  await using b = await openTcpTransport({ cluster: 'shop', listen: null });
  expect(a.id).not.toBe(b.id);
});

it('a TCP transport reports `same-id` when two clients connect with the same id', async () => {
  const errors: unknown[] = [];
  const listen = { host: '127.0.0.1', port: 0 };
  await using server = await openTcpTransport({
    id: 's',
    cluster: 'shop',
    listen,
    onError: (error) => errors.push(error),
  });
  const options = { id: 'web', cluster: 'shop', listen: null, addresses: { s: server.address! } };
  await using _a = await openTcpTransport(options);
  await using _b = await openTcpTransport(options);
  await expect.poll(() => errors).toMatchObject([{ code: 'same-id' }]);
});

describe('an RPC client keeps using a server', () => {
  /** Returns how many of 60 calls reach the first of three servers, which responds with `respond`. */
  async function callsTo(
    respond: (count: number) => string | Promise<string>,
    options: Partial<RpcClientOptions> = {},
  ) {
    const scene = new Scene();
    let count = 0;
    for (const id of 'abc') {
      const service = serving(() => (id === 'a' ? respond(++count) : id));
      await scene.server(id, service, { onError() {} });
    }
    const { get } = (await scene.client([...'abc'], { random: seededRandom(1), ...options })).service(shop);
    for (let i = 0; i < 60; i++) await scene.settled(get().catch(() => ''));
    return count;
  }

  it.each(['sold-out', 'overloaded', 'timeout'])('that always responds with `%s`', async (code) => {
    expect(await callsTo(() => Promise.reject(new RequestError(code, 'no', { outcome: 'failed' })))).toBeGreaterThan(
      10,
    );
  });

  it.each([{}, { hedgeMs: 50 }])('that succeeds after every four failures, with the options %j', async (options) => {
    expect(await callsTo((count) => (count % 5 === 0 ? 'a' : Promise.reject(down)), options)).toBeGreaterThan(10);
  });
});
