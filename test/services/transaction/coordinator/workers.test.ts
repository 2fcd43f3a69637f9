import { describe, expect, it, vi } from 'vitest';
import { pause } from '../../../../src/entries/core.ts';
import { FinalError, openCoordinator, saga, type SagaStep } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

const returning = (value: string) => saga('order', (step) => step('ship', () => value));
const fail = (error: Error): never => {
  throw error;
};

describe('a coordinator that is not a worker for the saga', () => {
  it('gets the result from a worker that starts later', async () => {
    const scene = new Scene();
    const result = scene.open([]).run(returning('web'), 'o1');
    await scene.clock.run(3000);
    scene.open([]).work([returning('worker')]);
    expect(await scene.settle(result, 2000)).toBe('worker');
  });

  it('rejects `run` as aborted when the pivot step throws a FinalError on a worker', async () => {
    const scene = new Scene();
    const order = saga('order', (step) => step('charge', () => fail(new FinalError('refused')), { pivot: true }));
    scene.open([]).work([order]);
    await expect(scene.settle(scene.open([]).run(order, 'o1'), 5000)).rejects.toThrow('was aborted');
  });

  it('deletes no finished transaction', async () => {
    const scene = new Scene();
    await scene.settle(scene.open([returning('')]).run(returning(''), 'o1'));
    openCoordinator({ store: scene.store, clock: scene.clock, keepMs: 0 });
    await scene.clock.run(1000);
    expect(await scene.store.get('o1')).not.toBeNull();
  });
});

describe('a saga worker', () => {
  it('replaces an older worker for the same saga, and is unaffected when that worker closes', async () => {
    const scene = new Scene();
    const sagas = scene.open([]);
    const old = sagas.work([returning('old')]);
    sagas.work([returning('new')]);
    expect(await scene.settle(sagas.run(returning('old'), 'o1'))).toBe('new');
    await old.close();
    expect(await scene.settle(sagas.run(returning('old'), 'o2'))).toBe('new');
  });

  it.each([
    [3000, 'first'],
    [60_000, 'next'],
  ])('if a worker closes during a step of %i ms, the %s worker produces the result', async (ms, expected) => {
    const scene = new Scene();
    const sagas = scene.open([]);
    const slow = saga('order', (step) =>
      step('ship', () => new Promise((end) => scene.clock.after(ms, () => end('first')))),
    );
    const worker = sagas.work([slow]);
    await sagas.start(slow, 'o1');
    await scene.settle(worker.close(), 9500);
    scene.open([]).work([returning('next')]);
    expect(await scene.settle(sagas.result('o1'))).toBe(expected);
  });
});

describe('a saga listed in the `transactions` option', () => {
  type Rest = (step: SagaStep, bank: { pay(): string }) => unknown;

  /** Resumes a saga in a program that initializes its `bank` variable only after 20 s. */
  async function resume(rest: Rest, limitMs?: number, options = {}): Promise<unknown> {
    const scene = new Scene();
    let bank: Parameters<Rest>[1];
    const order = saga('order', (step) => step.sleep('wait', 2000).then(() => rest(step, bank)), options);
    await scene.open([]).start(order, 'o1');
    scene.clock.after(20_000, () => (bank = { pay: () => 'paid' }));
    return scene.settle(scene.open([order]).result('o1'), limitMs);
  }

  it.each<[string, Rest]>([
    ['function', (_, bank) => bank.pay()],
    ['step', (step, bank) => step('pay', () => bank.pay(), { maxAttempts: 2 })],
  ])('is retried at startup if its %s uses a variable that is not initialized yet', async (_, rest) => {
    expect(await resume(rest)).toBe('paid');
  });

  it('aborts without delay when a step has used up its attempts on "fetch failed" errors', async () => {
    const rest: Rest = (step) => step('pay', () => fail(new TypeError('fetch failed')), { maxAttempts: 2 });
    await expect(resume(rest, 4000)).rejects.toThrow('was aborted');
  });

  it.each([1, 2, 5])('runs a step that throws a TypeError at most `maxAttempts: %i` times', async (maxAttempts) => {
    const pay = vi.fn(() => fail(new TypeError('id is undefined')));
    await expect(resume((step) => step('pay', pay, { maxAttempts }))).rejects.toThrow('was aborted');
    expect(pay).toHaveBeenCalledTimes(maxAttempts);
  });

  it.each([
    ['`isFinal` accepts', new TypeError('id is undefined'), { isFinal: () => true }],
    ['caused a `FinalError`', new FinalError('bad response', { cause: new TypeError('id is undefined') }), {}],
  ])('does not repeat a step after a TypeError that %s', async (_, error, options) => {
    const pay = vi.fn(() => fail(error));
    await expect(resume((step) => step('pay', pay, options))).rejects.toThrow('was aborted');
    expect(pay).toHaveBeenCalledOnce();
  });

  it("makes a step's last attempt before the step times out, if startup lasts longer", async () => {
    expect(await resume((step, bank) => step('pay', () => bank.pay(), { maxAttempts: 2, timeoutMs: 60_000 }))).toBe(
      'paid',
    );
  });

  it.each([
    [{ timeoutMs: 60_000 }, 2],
    [{ attentionAfter: 3 }, 20],
  ])('completes despite a slow startup, with the options %j and `maxAttempts: %i`', async (options, maxAttempts) => {
    expect(await resume((step, bank) => step('pay', () => bank.pay(), { maxAttempts }), 400_000, options)).toBe('paid');
  });

  it('spreads the attempts of a step over the startup, instead of spending all but the last at once', async () => {
    expect(await resume((step, bank) => step('pay', () => bank.pay(), { maxAttempts: 3 }), 60_000)).toBe('paid');
  });

  it('uses no attempt for an access to a variable before its initialization', async () => {
    const error = new ReferenceError("Cannot access 'bank' before initialization");
    const rest: Rest = (step, bank) => step('pay', () => (bank ?? fail(error)).pay(), { maxAttempts: 2 });
    expect(await resume(rest, 60_000)).toBe('paid');
  });

  it('retries a step without `maxAttempts` soon after its variable is initialized', async () => {
    expect(await resume((step, bank) => step('pay', () => bank.pay()), 60_000)).toBe('paid');
  });

  it('eventually aborts if a TypeError persists', async () => {
    await expect(resume(() => fail(new TypeError('pay is not a function')))).rejects.toThrow('was aborted');
  });

  it('uses a hot-reloaded definition of the saga when it is passed to `run`', async () => {
    const scene = new Scene();
    expect(await scene.settle(scene.open([returning('old')]).run(returning('new'), 'o1'))).toBe('new');
  });
});

it('closing a saga worker does not interrupt a step of another worker on the same coordinator', async () => {
  const scene = new Scene();
  const sagas = scene.open([]);
  const pay = vi.fn(() => new Promise((end) => scene.clock.after(20_000, () => end('paid'))));
  const refund = saga('refund', (step) => step('pay', pay));
  const worker = sagas.work([returning('shipped')]);
  sagas.work([refund]);
  await sagas.start(refund, 'r1');
  await scene.settle(worker.close(), 15_000);
  await scene.clock.run(25_000);
  expect(pay).toHaveBeenCalledOnce();
  expect(await scene.settle(sagas.result('r1'))).toBe('paid');
});

it('a saga worker that closes during a claim releases the transaction without running it', async () => {
  const scene = new Scene();
  const order = saga('order', (step) => step('ship', scene.logAction('ship')));
  const sagas = scene.open([]);
  await sagas.start(order, 'o1');
  await scene.clock.run(10);
  vi.spyOn(scene.store, 'claim').mockImplementationOnce((options) =>
    scene.store.claim(options).finally(() => worker.close()),
  );
  const worker = sagas.work([order]);
  await scene.clock.run(100);
  expect([scene.log, await scene.store.get('o1')]).toMatchObject([[], { token: 2, owner: null }]);
});

it('a new saga worker claims waiting transactions before the next poll', async () => {
  const scene = new Scene();
  const sagas = scene.open([], { pollMs: 5000 });
  await sagas.start(returning(''), 'o1');
  await scene.clock.run(10);
  sagas.work([returning('')]);
  await scene.clock.run(10);
  expect((await scene.store.get('o1'))!.state).toBe('committed');
});

it('a repeated `start` on a coordinator without workers does not release the claim of a running saga', async () => {
  const scene = new Scene();
  const order = saga('order', (step) => step('ship', () => new Promise(() => {})));
  await scene.open([order]).start(order, 'o1');
  await scene.open([]).start(order, 'o1');
  expect((await scene.store.get('o1'))!.owner).not.toBeNull();
});

it('a `start` that the store rejects frees its slot', async () => {
  const scene = new Scene();
  const sagas = scene.open([returning('')], { maxRunning: 1 });
  await scene.clock.run(10);
  vi.spyOn(scene.store, 'create').mockRejectedValueOnce(new Error('away'));
  await expect(sagas.start(returning(''), 'o1')).rejects.toThrow();
  expect(await scene.settle(sagas.run(returning('done'), 'o2'), 5000)).toBe('done');
});

it('a saga in the `transactions` option is retried if it throws any error at startup before a recorded step', async () => {
  const scene = new Scene();
  let isReady = true;
  const order = saga('order', async (step) => {
    if (!isReady) throw new Error('no connection yet');
    await step('pay', () => {});
    await step.sleep('rest', 2000);
    return 'done';
  });
  const first = scene.open([order]);
  await first.start(order, 'o1');
  await scene.clock.run(100);
  await first.close();
  isReady = false;
  scene.clock.after(5000, () => (isReady = true));
  expect(await scene.settle(scene.open([order]).result('o1'), 60_000)).toBe('done');
});

it('a saga in the `transactions` option aborts at once if it throws at startup and no earlier run got further', async () => {
  const scene = new Scene();
  const order = saga('order', () => fail(new Error('empty cart')));
  await scene.open([]).start(order, 'o1');
  scene.open([order]);
  await scene.clock.run(1000);
  expect((await scene.store.get('o1'))!.state).toBe('aborted');
});

it("every `close` of a worker waits for its own running step, and not for another worker's", async () => {
  const scene = new Scene();
  const pausing = (name: string, ms: number) =>
    saga(name, (step) =>
      step('wait', ({ signal }) => pause(scene.clock, ms, signal).then(() => void scene.log.push(name))),
    );
  const [order, refund, report] = [pausing('order', 1000), pausing('refund', 1), pausing('report', 5000)];
  const coordinator = scene.open([]);
  const worker = coordinator.work([order, refund]);
  coordinator.work([report]);
  await scene.settle(Promise.all([coordinator.start(order, 'o1'), coordinator.start(report, 'r1')]));
  for (const closing of [worker.close(), worker.close()]) void closing.then(() => scene.log.push('closed'));
  await scene.clock.run(6000);
  expect(scene.log).toEqual(['order', 'closed', 'closed', 'report']);
});
