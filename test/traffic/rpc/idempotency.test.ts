import { describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../src/base/waiting/index.ts';
import { RequestError } from '../../../src/entries/host.ts';
import {
  defineService,
  idempotencyKeys,
  implement,
  method,
  type,
  type CallContext,
  type Middleware,
} from '../../../src/entries/rpc.ts';
import { Scene } from './scene.ts';

const bank = defineService('bank', { pay: method({ input: type<number>(), output: type<number>() }) });

async function scene(options = {}) {
  const time = new Scene();
  let payments = 0;
  const pay = async (amount: number): Promise<number> => {
    await sleepInBackground(time.clock, 100);
    if (amount === 0) throw new RequestError('refused', `attempt ${++payments}`);
    if (amount < 0) throw new RequestError('lost', `attempt ${++payments}`, { outcome: 'unknown' });
    return ++payments;
  };
  const middleware = [idempotencyKeys({ clock: time.clock, ...options })];
  await time.server('server', implement(bank, { pay }), { middleware });
  const client = (await time.client(['server'])).service(bank);
  const keyed = (amount: number, key: string, user = 'a'): Promise<number> =>
    client.pay(amount, { metadata: { 'idempotency-key': key, authorization: user } });
  return { time, client, keyed };
}

/** The middleware alone, around a handler that counts its calls. */
function direct(options = {}): (key: string, input: unknown) => Promise<unknown> {
  let calls = 0;
  const handle = idempotencyKeys(options)((input) => (++calls && input === 'hangs' ? new Promise(() => {}) : calls));
  return async (key, input) => handle(input, { metadata: { 'idempotency-key': key } } as never);
}

describe('a call with an idempotency key', () => {
  it('returns the same result when repeated, both concurrently and afterwards', async () => {
    const { time, keyed } = await scene();
    expect(await time.settled(Promise.all([keyed(5, 'k'), keyed(5, 'k')]))).toEqual([1, 1]);
    expect(await time.settled(keyed(5, 'k'))).toBe(1);
    expect(await time.settled(keyed(5, 'other'))).toBe(2);
  });

  it('returns the same error when repeated, unless the first attempt had no effect', async () => {
    const { time, keyed } = await scene();
    for (const message of ['attempt 1', 'attempt 1'])
      expect(await time.rejection(keyed(-1, 'k'))).toMatchObject({ message });
    for (const message of ['attempt 2', 'attempt 3'])
      expect(await time.rejection(keyed(0, 'l'))).toMatchObject({ message });
  });

  it('is refused with `key-reused` if its input differs', async () => {
    const { time, keyed } = await scene();
    await time.settled(keyed(5, 'k'));
    expect(await time.rejection(keyed(6, 'k'))).toMatchObject({ code: 'key-reused', outcome: 'failed' });
  });

  it.each([
    [2n ** 60n, 2n ** 60n + 1n],
    [NaN, Infinity],
  ])('may have %s in its input, as Protobuf allows', async (value, other) => {
    const run = direct();
    expect([await run('k', { value }), await run('k', { value })]).toEqual([1, 1]);
    await expect(run('k', { value: other })).rejects.toMatchObject({ code: 'key-reused' });
  });

  it("is independent of another user's call with the same key", async () => {
    const { time, keyed } = await scene();
    expect(await time.settled(keyed(5, 'k', 'a'))).toBe(1);
    expect(await time.settled(keyed(5, 'k', 'b'))).toBe(2);
    expect(await time.settled(keyed(5, 'k', 'a b'))).toBe(3);
    expect(await time.settled(keyed(5, 'b k', 'a'))).toBe(4);
  });

  it('is independent of a call to another method or service with the same key and input', async () => {
    const middleware = idempotencyKeys();
    const run = (service: string, method: string): unknown =>
      middleware(() => `${service}/${method}`)(1, { service, method, metadata: { 'idempotency-key': 'k' } } as never);
    const answers = [await run('stock', 'reserve'), await run('stock', 'cancel'), await run('seats', 'reserve')];
    expect(answers).toEqual(['stock/reserve', 'stock/cancel', 'seats/reserve']);
  });

  it('runs again after `ttlMs`', async () => {
    const { time, keyed } = await scene({ ttlMs: 1000 });
    await time.settled(keyed(5, 'k'));
    await time.clock.run(1000);
    expect(await time.settled(keyed(5, 'k'))).toBe(2);
  });

  it('is evicted at `maxKeys`, but not while it is in flight', async () => {
    const { time, keyed } = await scene({ maxKeys: 2 });
    const first = Promise.all([keyed(5, 'a'), keyed(5, 'b')]);
    expect(await time.rejection(keyed(5, 'c'))).toMatchObject({ code: 'overloaded', outcome: 'failed' });
    await time.settled(first);
    expect(await time.settled(keyed(5, 'c'))).toBe(3);
    expect(await time.settled(keyed(5, 'b'))).toBe(2);
  });

  it('is evicted even if an older call is still in flight', async () => {
    const run = direct({ maxKeys: 2 });
    void run('a', 'hangs');
    await run('b', 1);
    expect(await run('c', 1)).toBe(3);
  });

  it('treats inputs as equal when only their key order differs', async () => {
    const run = direct();
    await run('k', { a: 1, list: [{ b: 2, c: 3 }] });
    expect(await run('k', { list: [{ c: 3, b: 2 }], a: 1 })).toBe(1);
  });

  it('treats inputs as different when their array order differs', async () => {
    const run = direct();
    await run('k', [1, 2]);
    await expect(run('k', [2, 1])).rejects.toMatchObject({ code: 'key-reused' });
  });

  it('is not deduplicated if the key is empty', async () => {
    const run = direct();
    expect([await run('', 1), await run('', 1)]).toEqual([1, 2]);
  });
});

it('an idempotency key can be evicted after its call ended with an unknown outcome', async () => {
  const { time, keyed } = await scene({ maxKeys: 1 });
  await time.rejection(keyed(-1, 'k'));
  expect(await time.settled(keyed(5, 'l'))).toBe(2);
});

it('calls without an idempotency key are not deduplicated', async () => {
  const { time, client } = await scene();
  expect(await time.settled(Promise.all([5, 5, 5].map((amount) => client.pay(amount))))).toEqual([1, 2, 3]);
});

it('a call that fails after its key expired does not evict a later call with the same key', async () => {
  const { time, keyed } = await scene({ ttlMs: 80 });
  const first = keyed(0, 'k').catch(() => {});
  await time.clock.run(90);
  const second = keyed(5, 'k');
  await time.settled(first);
  expect(await time.settled(Promise.all([second, keyed(5, 'k')]))).toEqual([2, 2]);
});

it('an idempotency key compares Uint8Array inputs by content', async () => {
  const call = direct();
  for (let i = 0; i < 3; i++) expect(await call('k', Uint8Array.of(1))).toBe(1);
  for (const other of [Uint8Array.of(2), { 0: 1 }])
    await expect(call('k', other)).rejects.toMatchObject({ code: 'key-reused' });
});

it.each([
  ['before', 'failed', 2],
  ['after', 'unknown', 1],
])(
  'if middleware throws %s the handler, two calls with one key get outcome `%s` and run %i times',
  async (when, outcome, count) => {
    const time = new Scene();
    let calls = 0;
    const failing: Middleware<CallContext> = (next) => async (input, context) => {
      calls++;
      if (when === 'after') await next(input, context);
      throw new Error('no database');
    };
    const middleware = [idempotencyKeys({ clock: time.clock }), failing];
    await time.server('server', implement(bank, { pay: () => 1 }), { middleware, onError: () => {} });
    const client = (await time.client(['server'])).service(bank);
    const pay = () => time.rejection(client.pay(5, { metadata: { 'idempotency-key': 'k' } }));
    expect([await pay(), await pay()]).toMatchObject([{ outcome }, { outcome }]);
    expect(calls).toBe(count);
  },
);

it('idempotency keys from different nodes are independent', async () => {
  let calls = 0;
  const handle = idempotencyKeys()(() => ++calls);
  const call = (from: string): unknown => handle(null, { from, metadata: { 'idempotency-key': 'k' } } as never);
  expect([await call('a'), await call('b'), await call('a')]).toEqual([1, 2, 1]);
});
