import { describe, expect, it, vi } from 'vitest';
import { messagePackCodec } from '../../../src/core/codec/messagepack.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { sleep } from '../../../src/core/waiting/index.ts';
import { RequestError } from '../../../src/host/requests/request.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import type { ServedCall } from '../../../src/traffic/rpc/call-context.ts';
import {
  keyReused,
  resultNotKept,
  StoredKeys,
  type IdempotencyStore,
} from '../../../src/traffic/rpc/middleware/stored-keys.ts';

const TTL_MS = 60_000;
const RECORDS = 'idempotency/keys/';
type Condition = { readonly ifRevision?: bigint };

/** A store whose requests take 1 ms each. */
class SlowStore implements IdempotencyStore {
  readonly clock = new VirtualClock(0, 900_000);
  readonly caps = { maxValueBytes: 1000 };
  readonly entries = new Map<string, { revision: bigint; bytes: Uint8Array }>();
  /** How long the next puts and deletes of records take instead. */
  readonly delaysMs: number[] = [];
  #revision = 0n;

  async get(key: string) {
    await sleep(this.clock, 1);
    return this.entries.get(key) ?? null;
  }

  async put(key: string, value: string | Uint8Array, condition?: Condition) {
    await this.#check(key, condition);
    this.entries.set(key, { revision: ++this.#revision, bytes: Buffer.from(value) });
    return this.#revision;
  }

  async delete(key: string, condition?: Condition) {
    await this.#check(key, condition);
    return this.entries.delete(key);
  }

  async list(prefix: string, { limit }: { readonly limit: number }) {
    await sleep(this.clock, 1);
    const keys = [...this.entries.keys()].filter((key) => key.startsWith(prefix)).sort();
    return { entries: keys.slice(0, limit).map((key) => ({ key })) };
  }

  async #check(key: string, { ifRevision }: Condition = {}): Promise<void> {
    await sleep(this.clock, key.startsWith(RECORDS) ? (this.delaysMs.shift() ?? 1) : 1);
    if (ifRevision !== undefined && ifRevision !== (this.entries.get(key)?.revision ?? 0n))
      throw new QuorateError('conflict', 'another revision');
  }
}

function open() {
  const [store, report] = [new SlowStore(), vi.fn()];
  const { clock } = store;
  const keys = new StoredKeys(store, clock, TTL_MS);
  const list = vi.spyOn(store, 'list');
  const same = (value: unknown) => value;
  /** Starts a call whose handler returns or throws `output` after `ms`. Its `result` is an output or an error code. */
  function start(output: unknown, { ms = 0, name = 'k', begins = true, inputSum = 0, fields = {} } = {}) {
    const context = {
      result: 'pending' as unknown,
      hasBegun: false,
      report,
      asSent: same,
      asParsed: same,
      causeOf: same,
      ...fields,
    };
    const run = async () => {
      context.hasBegun = begins;
      await sleep(clock, ms);
      if (output instanceof Error) throw output;
      return output;
    };
    keys.once({ name, inputSum, context: context as unknown as ServedCall, run }).then(
      (value) => (context.result = value),
      ({ code }: RequestError) => (context.result = code),
    );
    return context;
  }
  /** Starts a call, and returns its result 100 ms later. */
  async function call(...args: Parameters<typeof start>): Promise<unknown> {
    const started = start(...args);
    await clock.run(100);
    return started.result;
  }
  return { store, clock, report, list, start, call };
}

describe('a stored idempotency key', () => {
  it.each(['new', 'expired'])('is claimed by only one of three concurrent calls if it is %s', async (state) => {
    const { clock, list, start, call } = open();
    list.mockResolvedValue({ entries: [] });
    if (state === 'expired') await call('old');
    await clock.run(TTL_MS);
    const calls = [start(1), start(2), start(3)];
    await clock.run(2000);
    expect(calls).toMatchObject(Array(3).fill({ result: 1, hasBegun: true }));
  });

  it('keeps its response if the write of a heartbeat arrives late', async () => {
    const { store, clock, call } = open();
    await call('first', { ms: 6000 });
    store.delaysMs.push(2000);
    await clock.run(8000);
    expect(await call('second')).toBe('first');
  });

  it('keeps its response if the read of a heartbeat arrives late', async () => {
    const { store, clock, call } = open();
    await call('first', { ms: 6000 });
    vi.spyOn(store, 'get').mockImplementationOnce((key) => sleep(clock, 2000).then(() => store.get(key)));
    await clock.run(8000);
    expect(await call('second')).toBe('first');
  });

  it.each([
    ['response', 'first'],
    ['release', new RequestError('declined', 'no')],
  ])('keeps its new claim if the %s of an expired claim arrives late', async (_, output) => {
    const { store, clock, call } = open();
    store.delaysMs.push(1, TTL_MS + 1000);
    await call(output);
    await clock.run(TTL_MS);
    await call('second', { ms: 3000 });
    await clock.run(4000);
    expect(await call('third')).toBe('second');
  });

  it('does not expire while its handler runs, and is deleted afterwards', async () => {
    const { store, clock, call } = open();
    await call('first', { ms: 2 * TTL_MS });
    await clock.run(1.5 * TTL_MS);
    expect(await call('second')).toBe('pending');
    await clock.run(3 * TTL_MS);
    expect(store.entries.size).toBe(0);
  });

  it('is released if the call fails before its handler begins', async () => {
    const { call } = open();
    await call(new RequestError('timeout', 'late', { outcome: 'unknown' }), { begins: false });
    expect(await call('second')).toBe('second');
  });

  it.each([
    ['a stream', [1], { stream: 'server' }],
    ['an output that cannot be stored', new Map(), {}],
  ])('refuses a retry after %s', async (_, output, fields) => {
    const { call } = open();
    expect([await call(output, { fields }), await call('second', { fields })]).toEqual([output, 'result-not-kept']);
  });

  it('makes a call unavailable if its record has a newer format', async () => {
    const { store, report, call } = open();
    vi.spyOn(store, 'get').mockResolvedValue({ revision: 1n, bytes: messagePackCodec().encode({ format: 2 }) });
    expect(await call('first')).toBe('unavailable');
    expect(report.mock.calls).toMatchObject([[{ code: 'unknown-format' }]]);
  });

  it('makes a call unavailable if its claim cannot be written', async () => {
    const { store, call } = open();
    vi.spyOn(store, 'put').mockResolvedValueOnce(1n).mockRejectedValueOnce(new Error('cut off'));
    expect([await call('first'), await call('second')]).toEqual(['unavailable', 'second']);
  });

  it.each([
    [new QuorateError('timeout', 'late'), 'timeout'],
    ['gone', 'cancelled'],
  ])('stops a retry from waiting for the first call when the retry is aborted with %s', async (reason, code) => {
    const { call } = open();
    await call('first', { ms: 1000 });
    const fields = { signal: AbortSignal.abort(reason), abandonedError: () => new RequestError('cancelled', 'gone') };
    expect(await call('second', { fields })).toBe(code);
  });

  it('is polled less and less often by a waiting retry', async () => {
    const { store, clock, call } = open();
    for (const output of ['first', 'second']) await call(output, { ms: 20_000 });
    const get = vi.spyOn(store, 'get');
    await clock.run(10_000);
    expect(get.mock.calls.length).toBeLessThan(100);
  });
});

describe('storing a response', () => {
  it('delays the caller by at most five seconds', async () => {
    const { store, clock, start } = open();
    store.delaysMs.push(1, 20_000);
    const first = start('first');
    await clock.run(4900);
    expect(first.result).toBe('pending');
    await clock.run(200);
    expect(first.result).toBe('first');
  });

  it.each([
    ['closed', 1000],
    ['unavailable', 601_000],
  ])('is abandoned and reported if the store keeps failing with `%s` (after %i ms)', async (code, ms) => {
    const { store, clock, list, report, call } = open();
    list.mockResolvedValue({ entries: [] });
    await call('first', { ms: 1000 });
    const get = vi.spyOn(store, 'get').mockRejectedValue(new QuorateError(code, 'no store'));
    await clock.run(ms - 200);
    expect(report).not.toHaveBeenCalled();
    await clock.run(5000);
    expect(report).toHaveBeenCalledOnce();
    expect(get.mock.calls.length).toBeLessThan(3000);
  });
});

describe('the sweep of stored idempotency keys', () => {
  it('keeps a key that is claimed again while its delete is in flight', async () => {
    const { store, clock, report, call } = open();
    await call('first');
    store.delaysMs.push(1000);
    await clock.run(TTL_MS);
    await call('second');
    await clock.run(30_000);
    expect([await call('third'), store.entries.size, report.mock.calls]).toEqual(['second', 2, []]);
  });

  it('deletes more than one batch of expired keys at once, and keeps a live key', async () => {
    const { store, clock, start, call } = open();
    for (let name = 0; name < 201; name++) start(1, { name: String(name) });
    await clock.run(50_000); // the next expiry time has one more digit
    await call('first');
    await clock.run(11_000);
    expect([store.entries.size, await call('second')]).toEqual([2, 'first']);
  });

  it('lists the keys only when some are due, and leaves the store alone once none is left', async () => {
    const { store, clock, list, call } = open();
    for (const name of 'abc') await call(1, { name });
    await clock.run(2 * TTL_MS);
    const get = vi.spyOn(store, 'get');
    await clock.run(2 * TTL_MS);
    expect([store.entries.size, list.mock.calls.length, get.mock.calls.length]).toEqual([0, 4, 0]);
  });

  it('tries again after its delete conflicts', async () => {
    const { store, clock, call } = open();
    vi.spyOn(store, 'delete').mockRejectedValueOnce(new QuorateError('conflict', 'another revision'));
    await call('first');
    await clock.run(2 * TTL_MS);
    expect(store.entries.size).toBe(0);
  });

  it.each([
    ['unavailable', 1],
    ['closed', 0],
  ])('is restarted by the next call after the error %s, which it reports %i times', async (code, reports) => {
    const { store, clock, report, call } = open();
    vi.spyOn(store, 'delete').mockRejectedValueOnce(new QuorateError(code, 'no store'));
    for (const name of 'ab') {
      await call(1, { name });
      await clock.run(2 * TTL_MS);
    }
    expect([store.entries.size, report.mock.calls.length]).toEqual([0, reports]);
  });
});

it('the error `result-not-kept` has an unknown outcome', () => {
  expect(resultNotKept('').outcome).toBe('unknown');
});

it("a response above the store's size limit is replaced by `result-not-kept`", async () => {
  const { call } = open();
  await call('x'.repeat(1000));
  expect(await call('second')).toBe('result-not-kept');
});

it('a response with 60 levels of nesting is stored and replayed', async () => {
  const { call } = open();
  const output = Array.from({ length: 60 }).reduce<unknown>((a) => ({ a }), 1);
  await call(output);
  expect(await call('second')).toEqual(output);
});

it('the sweep deletes the index entry of a released idempotency key', async () => {
  const { store, clock, call } = open();
  await call(new RequestError('declined', 'no'));
  await clock.run(2 * TTL_MS);
  expect(store.entries.size).toBe(0);
});

it('a response is not delayed if the record of its idempotency key is gone', async () => {
  const { store, call } = open();
  vi.spyOn(store, 'get').mockResolvedValue(null);
  expect(await call('first')).toBe('first');
});

it('a stored key is refused for a call with another input', async () => {
  const { call } = open();
  await call('first');
  expect(await call('second', { inputSum: 1 })).toBe(keyReused().code);
});

it('a claim that commits after its write has failed does not block its key', async () => {
  const { store, clock, call } = open();
  const put = store.put.bind(store);
  store.delaysMs.push(7000);
  vi.spyOn(store, 'put')
    .mockImplementationOnce(put)
    .mockImplementationOnce((...args) => Promise.race([put(...args), Promise.reject(new Error('timed out'))]));
  expect(await call('first')).toBe('unavailable');
  await clock.run(8000);
  expect(await call('second')).toBe('second');
});

/** Starts a call on another server, whose writes then fail until `link.isUp` is set. */
async function startCutOff(store: SlowStore, ms: number) {
  const link = { isUp: true };
  const view: IdempotencyStore = {
    clock: store.clock,
    caps: store.caps,
    get: (key) => store.get(key),
    put: (...args) => (link.isUp ? store.put(...args) : Promise.reject(new Error('cut off'))),
    delete: (...args) => store.delete(...args),
    list: (...args) => store.list(...args),
  };
  const context = { report() {}, asSent: String, asParsed: String } as unknown as ServedCall;
  const run = () => sleep(store.clock, ms).then(() => 'first');
  void new StoredKeys(view, store.clock, TTL_MS).once({ name: 'k', inputSum: 0, context, run });
  await store.clock.run(100);
  link.isUp = false;
  await store.clock.run(20_100);
  return link;
}

it.each([1000, 30_000])(
  'a retry after a store outage waits for the original call, which is still running and takes %i ms',
  async (ms) => {
    const { store, clock, start } = open();
    (await startCutOff(store, ms)).isUp = true;
    const retry = start('second');
    await clock.run(15_000);
    expect(retry.result).toBe('first');
  },
);

it('a retry gets `result-not-kept` within its default timeout if the first server stays silent', async () => {
  const { store, clock, start } = open();
  await startCutOff(store, 1000);
  const retry = start('second');
  await clock.run(4900);
  expect(retry.result).toBe('result-not-kept');
});

it('a live call is not declared stopped while the store refuses writes', async () => {
  const { store, clock, call } = open();
  await call('first', { ms: 1000 });
  vi.spyOn(store, 'put').mockRejectedValue(new Error('read-only'));
  await clock.run(20_000);
  expect(await call('second')).toBe('unavailable');
});

it('eight servers share the sweep of expired keys', async () => {
  const { store, clock } = open();
  const servers = Array.from({ length: 8 }, () => new StoredKeys(store, clock, TTL_MS));
  const [deletes, context] = [vi.spyOn(store, 'delete'), { asSent: String, asParsed: String } as unknown as ServedCall];
  for (let i = 0; i < 100; i++) {
    void servers[i % 8]!.once({ name: String(i), inputSum: 0, context, run: () => 1 });
    await clock.run(2000);
  }
  await clock.run(2 * TTL_MS);
  expect(store.entries.size).toBe(0);
  expect(deletes.mock.calls.length).toBeLessThan(350);
});

it.each(['failed', 'slow'])('a retry keeps waiting for a silent server after a %s store request', async (fault) => {
  const { store, clock, start, call } = open();
  const link = await startCutOff(store, 1000);
  if (fault === 'slow') store.delaysMs.push(3000);
  else vi.spyOn(store, 'put').mockRejectedValueOnce(new Error('cut off'));
  await call('other', { name: 'other' });
  const retry = start('second');
  await clock.run(8000);
  link.isUp = true;
  await clock.run(4000);
  expect(retry.result).toBe('first');
});

it('the sweep deletes a withdrawn claim', async () => {
  const { store, clock, call } = open();
  const put = store.put.bind(store);
  vi.spyOn(store, 'put').mockImplementationOnce(put).mockRejectedValueOnce(new Error('cut off'));
  await call('first');
  await call('other', { name: 'other' });
  await clock.run(2 * TTL_MS);
  expect(store.entries.size).toBe(0);
});
