import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { ChargeBatcher } from '../../../../src/traffic/resilience/fleet/charge-batcher.ts';
import type { Charge } from '../../../../src/traffic/resilience/fleet/limit-store.ts';

function setUp(isPooled: boolean) {
  const clock = new VirtualClock();
  const batches: string[] = [];
  const answers: PromiseWithResolvers<number[]>[] = [];
  const signals: (AbortSignal | undefined)[] = [];
  const charge = (charges: readonly Charge[], _: number, signal?: AbortSignal): Promise<number[]> => {
    signals.push(signal);
    const answer = Promise.withResolvers<number[]>();
    answers.push(answer);
    batches.push(charges.map(({ key, cost }) => `${key}${cost}`).join());
    return answer.promise;
  };
  const store = { name: 'the store', prefix: '', timeoutMs: 70, batchSize: 2, isPooled, charge };
  const requests = new ChargeBatcher({ store, capacity: 10, timeoutMs: 70, retryMs: 300, clock, report: () => {} });
  const ask = (...keys: string[]) => Promise.all(keys.map((key) => requests.charge(key, 3)));
  return { clock, batches, answers, signals, requests, ask };
}

describe('ChargeBatcher', () => {
  it('aborts each timed-out request without affecting the next', async () => {
    const { clock, signals, ask } = setUp(true);
    for (const ms of [1000, 1000, 69]) {
      void ask('a');
      await clock.run(ms);
    }
    expect(signals.map((signal) => signal?.aborted)).toEqual([true, true, false]);
  });

  it("computes each call's quota usage from the stored usage plus earlier calls in the batch", async () => {
    const { clock, answers, ask } = setUp(false);
    const asked = ask('a', 'b', 'a', 'a');
    await clock.run(0);
    answers[0]!.resolve([4, 8]);
    expect((await asked).map((one) => [one?.allowed, one?.debt])).toEqual([
      [true, 7],
      [false, 8],
      [true, 10],
      [false, 10],
    ]);
  });

  it.each([
    [false, ['a'], 0],
    [false, ['a', 'a'], 1],
    [false, ['a', 'b', 'c'], 1],
    [true, ['a'], 1],
  ])(
    'with `isPooled` %s and previous keys %j, waits %i event loop turns before sending a batch',
    async (isPooled, keys, turns) => {
      const { clock, answers, batches, ask } = setUp(isPooled);
      const first = ask(...keys);
      await clock.run(0);
      for (const answer of answers) answer.resolve([0, 0]);
      await first;
      const soon = vi.fn(queueMicrotask);
      Object.assign(clock, { soon });
      void ask('x', 'y');
      await clock.run(0);
      expect([soon.mock.calls.length, batches.at(-1)]).toEqual([turns, 'x3,y3']);
    },
  );

  it('sends one batch at a time to a pool, rotating fairly through the keys', async () => {
    const { clock, batches, answers, requests } = setUp(true);
    for (const key of ['a', 'b', 'c']) for (const cost of [1, 2]) void requests.charge(key, cost);
    for (let i = 0; i < 3; i++) {
      await clock.run(0);
      expect(batches).toHaveLength(i + 1);
      answers[i]!.resolve([0, 0]);
    }
    expect(batches).toEqual(['a1,b1', 'c1,a2', 'b2,c2']);
  });

  it('drops the calls queued behind a timed-out request without charging them', async () => {
    const { clock, batches, ask } = setUp(true);
    const asked = ask('a', 'b', 'c');
    await clock.run(369);
    expect([...(await asked), ...(await ask('early'))]).toEqual([undefined, undefined, undefined, undefined]);
    await clock.run(5);
    void ask('d');
    await clock.run(0);
    expect(batches).toEqual(['a3,b3', 'd3']);
  });

  it('still treats the store as down when a request sent before the outage succeeds', async () => {
    const { clock, answers, requests, ask } = setUp(false);
    const asked = ask('a', 'b', 'c');
    await clock.run(0);
    answers[0]!.reject(new Error('away'));
    answers[1]!.resolve([0]);
    await asked;
    expect(requests.isStoreUnavailable).toBe(true);
  });

  it('does not treat the store as down when an old request fails after a newer request succeeded', async () => {
    const { clock, answers, requests, ask } = setUp(false);
    void ask('a');
    await clock.run(400);
    void ask('b');
    await clock.run(0);
    answers[1]!.resolve([0]);
    answers[0]!.reject(new Error('late'));
    await clock.run(0);
    expect(requests.isStoreUnavailable).toBe(false);
  });
});

it("ChargeBatcher still treats the store as down when a probe's reply arrives after its timeout", async () => {
  const { clock, answers, requests, ask } = setUp(false);
  for (const key of 'ab') await Promise.all([ask(key), clock.run(400)]);
  answers[1]!.resolve([0]);
  await clock.run(0);
  expect(requests.isStoreUnavailable).toBe(true);
});

it('with a connection pool, ChargeBatcher rejects with `overloaded` beyond 10,000 queued calls', async () => {
  const { clock, requests, ask } = setUp(true);
  const asked = ask(...Array.from({ length: 10_002 }, (_, i) => String(i)));
  const oneMore = requests.charge('more', 3).catch((error: unknown) => error);
  await Promise.all([asked, clock.run(100)]);
  expect(await oneMore).toMatchObject({ code: 'overloaded' });
});

it('with a connection pool, ChargeBatcher doubles its backoff after each request that hangs', async () => {
  const { clock, batches, ask } = setUp(true);
  for (let i = 0; i < 60; i++) await Promise.all([ask('a'), clock.run(100)]);
  expect(batches).toHaveLength(5); // with backoffs of 300, 600, 1200 and 2400 ms
});
