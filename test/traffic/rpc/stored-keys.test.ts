import protobuf from 'protobufjs';
import { describe, expect, it, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { seededRandom } from '../../../src/entries/core.ts';
import { RequestError } from '../../../src/entries/host.ts';
import { RateLimiter } from '../../../src/entries/resilience.ts';
import {
  authentication,
  defineService,
  idempotencyKeys,
  implement,
  limited,
  method,
  protobufService,
  type,
  type CallContext,
  type RpcServer,
} from '../../../src/entries/rpc.ts';
import { replay, storedOutput } from '../../../src/traffic/rpc/middleware/stored-response.ts';
import { budget } from '../../support/budget.ts';
import { Scene } from './scene.ts';

const bank = defineService('bank', { pay: method({ input: type<number>(), output: type<unknown>() }) });
const users = authentication(({ metadata }) => JSON.parse(metadata['authorization']!) as { sub: string });
const owner = (context: CallContext) => users.of(context).sub;
class Subclass extends RequestError {}

/** The input of `pay` is its duration in ms. Calls alternate between two servers. */
async function scene() {
  const time = new Scene();
  const store = memoryStore({ clock: time.clock });
  const charge = vi.fn((_key?: string): unknown => charge.mock.calls.length);
  const handler = (ms: number, { signal, metadata }: CallContext) =>
    sleep(time.clock, ms, signal).then(() => charge(metadata['idempotency-key']));
  const serve = (id: string) => {
    const keys = idempotencyKeys({ store, owner, ttlMs: 600_000 });
    return time.server(id, implement(bank, { pay: handler }), { middleware: [users, keys], onError() {}, log() {} });
  };
  const servers: RpcServer[] = [];
  for (const id of ['a', 'b']) servers.push(await serve(id));
  const clients = await Promise.all(
    [...'abcd'].map((id) => time.client([id], { transport: time.transport(`to-${id}`), onError() {} })),
  );
  let calls = 0;
  const pay = (ms: number, { key = 'k', timeoutMs = 200_000 } = {}) => {
    const metadata = { 'idempotency-key': key, authorization: JSON.stringify({ sub: 'ann', exp: ++calls }) };
    return clients[calls % servers.length]!.service(bank)
      .pay(ms, { timeoutMs, metadata })
      .catch(({ code }: RequestError) => code);
  };
  const inTurn = async (...all: Parameters<typeof pay>[]) => {
    const results: unknown[] = [];
    const ended = all.reduce(
      (last, one) => last.then(async () => void results.push(await pay(...one))),
      Promise.resolve(),
    );
    while (results.length < all.length) await time.clock.run(500);
    return ended.then(() => results);
  };
  return { time, store, charge, pay, inTurn, serve, servers };
}

describe('a retry with a renewed token', () => {
  it("gets the first call's response even if that call timed out on the client", async () => {
    const { inTurn } = await scene();
    expect(await inTurn([40_000, { timeoutMs: 100 }], [40_000], [40_000], [1])).toEqual([
      'timeout',
      1,
      1,
      'key-reused',
    ]);
  });

  it('fails if the first call outlasts its timeout by more than a minute', async () => {
    const { inTurn, charge } = await scene();
    const [, code] = await inTurn([70_000, { timeoutMs: 100 }], [70_000]);
    expect([code, charge.mock.calls]).toEqual([expect.stringMatching(/timeout|cancelled/), []]);
  });

  it.each([
    [new RequestError('declined', 'no'), ['declined', 2]],
    [new Subclass('declined', 'no', { outcome: 'failed' }), ['declined', 2]],
    [new Subclass('declined', 'no'), ['declined', 2]],
    [new Subclass('no-receipt', 'paid', { outcome: 'unknown' }), ['no-receipt', 'no-receipt']],
    [new RequestError('timeout', 'the bank is silent'), ['timeout', 'timeout']],
    [new RequestError('timeout', 'it was never asked', { outcome: 'failed' }), ['timeout', 2]],
    [new RequestError('lost', `${'x'.repeat(60)}\ud83d`, { outcome: 'unknown' }), ['lost', 'lost']],
    [new Error('secret'), ['internal', 'internal']],
  ])('runs the handler again only if the first error had no effect (%s)', async (error, results) => {
    const { inTurn, charge } = await scene();
    charge.mockRejectedValueOnce(error);
    expect(await inTurn([1], [1])).toEqual(results);
  });
});

describe('a call with a stored idempotency key', () => {
  it('is not rerun during a store outage, and its response is replayed once the store returns', async () => {
    const { inTurn, store, charge } = await scene();
    const put = vi.spyOn(store, 'put');
    charge.mockImplementationOnce(() => put.mockRejectedValue(new Error('cut off')) && 'paid');
    expect(await inTurn([1], [1])).toEqual(['paid', 'unavailable']);
    put.mockRestore();
    expect(await inTurn([2000, { key: 'other' }], [1])).toEqual([2, 'paid']);
  });

  it("can be retried if the store's response to claiming the key was lost", async () => {
    const { inTurn, store } = await scene();
    const put = store.put.bind(store);
    vi.spyOn(store, 'put')
      .mockImplementationOnce(put)
      .mockImplementationOnce((...given) => put(...given).then(() => Promise.reject(new Error('lost'))));
    expect((await inTurn([1], [1]))[1]).toBe(1);
  });

  it('does not run again if its response is too large', async () => {
    const { inTurn, charge } = await scene();
    charge.mockReturnValueOnce('x'.repeat(2 ** 20));
    expect((await inTurn([1], [1]))[1]).toBe('result-not-kept');
  });

  it('has its key deleted after `ttlMs`, and not before', async () => {
    const { inTurn, store, time } = await scene();
    await inTurn([1]);
    await time.clock.run(590_000);
    expect(await inTurn([1])).toEqual([1]);
    await time.clock.run(30_000);
    expect([(await store.list('')).entries, await inTurn([1])]).toEqual([[], [2]]);
  });

  it('replays bigints, NaN, undefined, dates and bytes unchanged', () => {
    const output = { list: [1n, NaN, undefined, ['array']], at: new Date(5), bytes: Uint8Array.of(1) };
    expect(replay(storedOutput({ ...output, url: new URL('a:b') }))).toStrictEqual({ ...output, url: 'a:b' });
  });

  it('charges no payment twice through timeouts, scaling and rolling deploys', async () => {
    const { time, pay, charge, serve, servers } = await scene();
    const [random, count] = [seededRandom(1), budget(1000, 10_000)];
    let done = 0;
    const payOnce = async (key: string, ms: number) => {
      let receipt: unknown;
      while (typeof receipt !== 'number') receipt = await pay(ms, { key, timeoutMs: 100 + 900 * random() });
      done += Number(charge.mock.calls[receipt - 1]![0] === key);
    };
    for (let round = 0; round < count / 100; round++) {
      for (let at = 0; at < 100; at++) void payOnce(`${round}-${at}`, 1000 * random());
      await time.clock.run(300);
      const at = round % 4;
      await time.settled(Promise.resolve(servers[at]?.close()));
      servers[at] = await serve('abcd'[at]!);
    }
    await time.clock.run(30_000);
    expect([done, charge.mock.calls.length]).toEqual([count, count]);
  });
});

it("a replayed Protobuf response includes fields that the handler's result defined as getters", async () => {
  const { root } = protobuf.parse(
    'syntax="proto3"; message M { int32 total = 1; } service S { rpc Go(M) returns (M); }',
  );
  const [time, service] = [new Scene(), protobufService(root, 'S')];
  class Order {
    readonly price = 250;
    get total() {
      return 2 * this.price;
    }
  }
  const keys = idempotencyKeys({ clock: time.clock, store: memoryStore({ clock: time.clock }), owner: () => 'ann' });
  await time.server('a', implement(service, { go: () => new Order() }), { middleware: [keys] });
  const client = (await time.client(['a'])).service(service);
  const call = () => client['go']!({}, { metadata: { 'idempotency-key': 'k' } });
  const [retried] = await Promise.all([Promise.resolve(call()).then(call), time.clock.run(2000)]);
  expect(retried).toEqual({ total: 500 });
});

it('a Protobuf retry is recognized after a deploy has added a request field', async () => {
  const time = new Scene();
  const options = { clock: time.clock, store: memoryStore({ clock: time.clock }), owner: () => 'ann' };
  const go = vi.fn(() => ({}));
  for (const [id, added] of Object.entries({
    a: '',
    b: 'string note = 2; repeated int32 tags = 3; enum E { NONE = 0; } E e = 4;',
  })) {
    const text = `syntax="proto3"; message M { int32 total = 1; ${added} } service S { rpc Go(M) returns (M); }`;
    const service = protobufService(protobuf.parse(text).root, 'S');
    await time.server(id, implement(service, { go }), { middleware: [idempotencyKeys(options)] });
    const client = (await time.client([id], { transport: time.transport(`to-${id}`) })).service(service);
    await Promise.all([client['go']!({ total: 1 }, { metadata: { 'idempotency-key': 'k' } }), time.clock.run(2000)]);
  }
  expect(go).toHaveBeenCalledOnce();
});

it.each([
  [{ approve: {} }, { reject: {} }],
  [{ stock: { tea: 0 } }, { stock: { jam: 0 } }],
  [{ approve: {} }, { approve: { cents: 0 } }],
])('the Protobuf requests %j and %j do not share a stored response', async (first, second) => {
  const { root } = protobuf.parse(`syntax="proto3"; service S { rpc Go(M) returns (M); }
    message M { oneof a { N approve = 1; N reject = 2; } map<string, int32> stock = 3; }
    message N { optional int32 cents = 1; }`);
  const [time, service] = [new Scene(), protobufService(root, 'S')];
  const keys = idempotencyKeys({ store: memoryStore({ clock: time.clock }), owner: () => 'ann' });
  await time.server('a', implement(service, { go: () => ({}) }), { middleware: [keys] });
  const client = (await time.client(['a'])).service(service);
  const call = async (input: typeof first | typeof second) =>
    client['go']!(input, { metadata: { 'idempotency-key': 'k' } });
  const both = Promise.all([call(first).then(() => call(second)), time.clock.run(2000)]);
  await expect(both).rejects.toMatchObject({ code: 'key-reused' });
});

it('different users have separate idempotency keys', async () => {
  const { time } = await scene();
  const { pay } = (await time.client(['a'])).service(bank);
  const receipts: unknown[] = [];
  for (const authorization of ['{"sub":"ann"}', '{"sub":"bob"}', '{"sub":"ann"}'])
    receipts.push(await time.settled(pay(1, { metadata: { 'idempotency-key': 'k', authorization } })));
  expect(receipts).toEqual([1, 2, 1]);
});

it('a call with a stored idempotency key completes after its caller cancels', async () => {
  const { time, charge } = await scene();
  const caller = new AbortController();
  const { pay } = (await time.client(['a'])).service(bank);
  time.clock.after(100, () => caller.abort());
  const metadata = { 'idempotency-key': 'k', authorization: '{"sub":"ann"}' };
  await time.rejection(pay(500, { metadata, signal: caller.signal }));
  await time.clock.run(1000);
  expect(charge).toHaveBeenCalledOnce();
});

it('frees a key whose call was aborted while the store claimed it, without running the handler', async () => {
  const time = new Scene();
  const { clock } = time;
  const store = memoryStore({ clock });
  vi.spyOn(store, 'get').mockImplementationOnce(() => sleep(clock, 2000).then(() => null));
  const handler = vi.fn((_: number, { signal }: CallContext) => sleep(clock, 1, signal).then(() => 'paid'));
  const limit = limited(new RateLimiter({ limit: 100, windowMs: 1000, clock }));
  const middleware = [limit, idempotencyKeys({ store, owner: () => 'ann' })];
  await time.server('a', implement(bank, { pay: handler }), { middleware });
  const { pay } = (await time.client(['a'])).service(bank);
  const results = [];
  for (let attempt = 0; attempt < 2; attempt++) {
    const options = { timeoutMs: 1000, metadata: { 'idempotency-key': 'k' } };
    const result = pay(1, options).catch(({ code }: RequestError) => code);
    await clock.run(3000);
    results.push(await result);
  }
  expect(results).toEqual(['timeout', 'paid']);
  expect(handler).toHaveBeenCalledOnce();
});
