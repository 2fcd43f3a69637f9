import { describe, expect, it, vi } from 'vitest';
import { pause } from '../../../../src/entries/core.ts';
import { FinalError, openCoordinator, saga } from '../../../../src/entries/transaction.ts';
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
  expect(await scene.settle(sagas.run(returning(''), 'o2'), 5000)).toBe('');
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
