import { expect, it, onTestFinished, vi } from 'vitest';
import { ClosedError } from '../../../../src/entries/core.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import {
  MemoryTransactionStore,
  openCoordinator,
  saga,
  type CoordinatorOptions,
} from '../../../../src/entries/transaction.ts';
import { setWakeChannel } from '../../../../src/services/transaction/store/wakes.ts';
import { inCluster } from '../../app/embedded/cluster.ts';
import { drive } from '../../jobs/drive.ts';
import { approval, expectWakes, order, RARE_POLLS } from './wake-cases.ts';

function setup() {
  const clock = new VirtualClock();
  const store = new MemoryTransactionStore({ clock });
  const open = (options: Partial<CoordinatorOptions> = RARE_POLLS) => {
    const coordinator = openCoordinator({ store, clock, ...options });
    onTestFinished(() => drive(clock, coordinator.close(), 500));
    return coordinator;
  };
  const sleep = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
  return { clock, store, open, sleep };
}

it.each([100, 2000])('coordinators of one store wake each other for sagas that have waited %i ms', async (ms) => {
  const { clock, open, sleep } = setup();
  await drive(
    clock,
    expectWakes(open(), open(), () => sleep(ms)),
    100,
  );
  expect(clock.now()).toBeLessThan(ms + 500);
});

it(
  'clients of an embedded app wake each other',
  inCluster('a', async (cluster) => {
    const { clock } = cluster;
    await cluster.startAll();
    await using web = openCoordinator({ store: cluster.client().transactions, clock, ...RARE_POLLS });
    await using worker = openCoordinator({ store: cluster.client().transactions, clock, ...RARE_POLLS });
    const start = clock.now();
    await expectWakes(web, worker, () => cluster.sleep(2000));
    expect(clock.now() - start).toBeLessThan(3000);
  }),
);

it('a result arrives at once if the saga ends while `result` reads it', async () => {
  const { clock, store, open, sleep } = setup();
  const [web, worker, onResult] = [open(), open(), vi.fn()];
  await web.start(order, 'a');
  const stale = await store.get('a');
  vi.spyOn(store, 'get').mockReturnValueOnce(sleep(50).then(() => stale));
  void web.result('a').then(onResult);
  worker.work([order]);
  await clock.run(100);
  expect(onResult.mock.calls).toEqual([[7]]);
});

it('continuous wake-up notifications cause only about one poll per 10 ms', async () => {
  const { clock, store, open } = setup();
  const [web, claim] = [open(), vi.spyOn(store, 'claim')];
  open().work([approval]);
  for (let index = 0; index < 300; index++) await Promise.all([web.start(order, `${index}`), clock.run(1)]);
  expect(claim.mock.calls.length).toBeLessThan(45);
});

it('one poll delivers more than 200 results when wakes are lost', async () => {
  const { clock, store, open } = setup();
  setWakeChannel(store, { announce() {}, watchAll: () => () => {} });
  const [web, onResult] = [open({}), vi.fn()];
  for (let index = 0; index < 500; index++) void web.run(order, `${index}`).then(onResult);
  await clock.run(100);
  open().work([order]);
  await clock.run(1000);
  expect(onResult).toHaveBeenCalledTimes(500);
});

it('a coordinator that stays full is reported once, and only while work is overdue', async () => {
  const { clock, open, sleep } = setup();
  const onError = vi.fn();
  const sagas = open({ maxRunning: 1, onError });
  const slow = saga('slow', (step) => step('work', () => sleep(400_000), { pivot: true }));
  sagas.work([slow, order]);
  await sagas.start(slow, 'a');
  await clock.run(150_000);
  expect(onError).not.toHaveBeenCalled();
  await sagas.start(order, 'b');
  await clock.run(300_000);
  expect(onError).toHaveBeenCalledOnce();
  expect(onError.mock.calls[0]![0]).toMatchObject({ code: 'needs-attention' });
});

it('a backlog uses the free slots at once while long sagas hold most of them', async () => {
  const { clock, store, open, sleep } = setup();
  const sagas = open({ maxRunning: 4 });
  const timed = saga('timed', (step, ms: number) => step('work', () => sleep(ms), { pivot: true }));
  sagas.work([timed]);
  for (let index = 0; index < 13; index++) await sagas.start(timed, `${index}`, index < 3 ? 900 : 20);
  await clock.run(500);
  expect(await store.list()).toHaveLength(3);
});

it('a poll that ends because the store closed after the coordinator is not reported', async () => {
  const { clock, store, open, sleep } = setup();
  const onError = vi.fn();
  vi.spyOn(store, 'claim').mockImplementation(() =>
    sleep(100).then(() => Promise.reject(new ClosedError('the store'))),
  );
  const sagas = open({ onError });
  sagas.work([order]);
  await clock.run(10);
  await drive(clock, sagas.close(), 100);
  expect(onError).not.toHaveBeenCalled();
});
