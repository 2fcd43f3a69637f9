import { describe, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { RequestError } from '../../../src/entries/host.ts';
import {
  defineService,
  idempotencyKeys,
  implement,
  method,
  rpcServer,
  type,
  type CallContext,
  type Middleware,
} from '../../../src/entries/rpc.ts';
import { Scene } from './scene.ts';

const bank = defineService('bank', { pay: method({ input: type<number>(), output: type<number>() }) });

const owner = ({ metadata }: CallContext): string => metadata['authorization'] ?? '';
const keysOn = ({ clock }: Scene, options = {}) =>
  idempotencyKeys({ store: memoryStore({ clock }), owner, ...options });

async function scene(options = {}) {
  const time = new Scene();
  let payments = 0;
  const pay = async (amount: number): Promise<number> => {
    await sleepInBackground(time.clock, 100);
    if (amount === 0) throw new RequestError('refused', `attempt ${++payments}`);
    if (amount < 0) throw new RequestError('lost', `attempt ${++payments}`, { outcome: 'unknown' });
    return ++payments;
  };
  const middleware = [keysOn(time, options)];
  await time.server('server', implement(bank, { pay }), { middleware });
  const client = (await time.client(['server'])).service(bank);
  const keyed = (amount: number, key: string, user = 'a'): Promise<number> =>
    client.pay(amount, { metadata: { 'idempotency-key': key, authorization: user } });
  return { time, client, keyed };
}

/** Calls a server without a codec. Its handlers count their calls. */
function direct(options = {}, onError = (_: unknown): void => {}) {
  let calls = 0;
  const methods = { a: method({ input: type(), output: type() }), b: method({ input: type(), output: type() }) };
  const services = ['s', 't'].map((name) =>
    implement(defineService(name, methods), { a: () => ++calls, b: () => ++calls }),
  );
  const server = rpcServer({ services, middleware: [keysOn(new Scene(), options)], onError });
  return async (key: string, input: unknown, path = 's/a'): Promise<unknown> => {
    const metadata = { 'idempotency-key': key };
    return server.answer(path, input, { from: 'web', metadata, timeoutMs: Infinity, caller: new AbortController() });
  };
}

describe('idempotencyKeys', () => {
  it.each([undefined, null, {}, NaN])('refuses a call whose owner is %j, which users would share', async (id) => {
    const onError = vi.fn();
    await expect(direct({ owner: () => id }, onError)('k', 1)).rejects.toMatchObject({
      code: 'internal',
      outcome: 'failed',
    });
    expect(String(onError.mock.calls[0]![0])).toContain('owner');
  });

  it.each([
    ['a number', (id: number) => id],
    ['a promise', (id: number) => Promise.resolve(String(id))],
  ])('tells owners apart that are %s', async (_, toOwner) => {
    const ids = [1, 2, 1];
    const run = direct({ owner: () => toOwner(ids.shift()!) });
    expect([await run('k', 1), await run('k', 1), await run('k', 1)]).toEqual([1, 2, 1]);
  });
});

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

  it('may have a lone surrogate in its input, as JSON allows', async () => {
    const [run, cut] = [direct(), `${'x'.repeat(60)}\ud83d`];
    expect([await run('k', { [cut]: cut }), await run('k', { [cut]: cut })]).toEqual([1, 1]);
  });

  it("is independent of another user's call with the same key", async () => {
    const { time, keyed } = await scene();
    expect(await time.settled(keyed(5, 'k', 'a'))).toBe(1);
    expect(await time.settled(keyed(5, 'k', 'b'))).toBe(2);
    expect(await time.settled(keyed(5, 'k', 'a b'))).toBe(3);
    expect(await time.settled(keyed(5, 'b k', 'a'))).toBe(4);
  });

  it('is independent of a call to another method or service with the same key and input', async () => {
    const run = direct();
    expect([await run('k', 1, 's/a'), await run('k', 1, 's/b'), await run('k', 1, 't/a')]).toEqual([1, 2, 3]);
  });

  it('runs again after `ttlMs`', async () => {
    const { time, keyed } = await scene({ ttlMs: 1000 });
    await time.settled(keyed(5, 'k'));
    await time.clock.run(1000);
    expect(await time.settled(keyed(5, 'k'))).toBe(2);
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

it('calls without an idempotency key are not deduplicated', async () => {
  const { time, client } = await scene();
  expect(await time.settled(Promise.all([5, 5, 5].map((amount) => client.pay(amount))))).toEqual([1, 2, 3]);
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
    const middleware = [keysOn(time), failing];
    await time.server('server', implement(bank, { pay: () => 1 }), { middleware, onError: () => {} });
    const client = (await time.client(['server'])).service(bank);
    const pay = () => time.rejection(client.pay(5, { metadata: { 'idempotency-key': 'k' } }));
    expect([await pay(), await pay()]).toMatchObject([{ outcome }, { outcome }]);
    expect(calls).toBe(count);
  },
);
