import { expect, it } from 'vitest';
import { FinalError, saga, type Step } from '../../../../src/entries/transaction.ts';
import { Latch } from '../latch.ts';
import { Scene } from './scene.ts';

const never = () => new Promise<never>(() => {});

it('each step and undo has its own idempotency key, stable across attempts and processes', async () => {
  const scene = new Scene();
  const keys: string[] = [];
  const failOnce = ({ key }: { readonly key: string }): void => {
    if (keys.push(key) % 2 === 1) throw new Error('once');
  };
  const order = saga(
    'order',
    async (step: Step) => {
      for (let n = 0; n < 3; n++) await step('pay', failOnce, { undo: (_, context) => failOnce(context) });
      throw new FinalError('no');
    },
    { firstPauseMs: 3000 },
  );
  const first = scene.open([order]);
  await first.start(order, 't');
  await scene.clock.run(100);
  await scene.settle(first.close());
  await expect(scene.settle(scene.open([order]).result('t'))).rejects.toMatchObject({ code: 'transaction-aborted' });
  const expected = ['t/pay', 't/pay ~2', 't/pay ~3', 't/pay ~3/cancel', 't/pay ~2/cancel', 't/pay/cancel'];
  expect(keys).toEqual(expected.flatMap((key) => [key, key]));
});

it('a coordinator renews all its claims even if they exceed one renewal batch', async () => {
  const scene = new Scene();
  const slow = saga('slow', (step: Step) => step('wait', never));
  const coordinator = scene.open([slow], { leaseMs: 1000 });
  for (let n = 0; n < 203; n++) await coordinator.start(slow, `t${n}`);
  await scene.clock.run(2300);
  const all = await scene.store.list({ limit: 1000 });
  expect(all.filter(({ token, dueInMs }) => token === 1 && dueInMs! >= 500)).toHaveLength(203);
});

it('timeoutMs counts from the start of the transaction, even after a takeover', async () => {
  const scene = new Scene();
  const slow = saga('slow', (step: Step) => step('wait', never, { undo() {} }), { timeoutMs: 5300 });
  await scene.openDying([slow], 2, { leaseMs: 2000 }).start(slow, 't');
  scene.open([slow]);
  await scene.clock.run(5299);
  expect(await scene.store.get('t')).toMatchObject({ state: 'open', token: 2 });
  await scene.clock.run(10);
  expect(await scene.store.get('t')).toMatchObject({ state: 'aborting' });
});

it('a coordinator that has lost its claim starts no more steps and undoes none', async () => {
  const scene = new Scene();
  const answer = new Latch();
  const order = saga('order', async (step: Step) => {
    await step('first', () => answer.comes, { undo: scene.logAction('undo') });
    await step('second', scene.logAction('second'));
  });
  await scene.open([order]).start(order, 't');
  await scene.clock.run(10);
  await scene.store.update('t', 1, { dueInMs: 0 });
  await scene.store.claim({ owner: 'other', names: ['order'], leaseMs: 60_000, limit: 1 });
  answer.come();
  await scene.clock.run(10_000);
  expect([scene.log, await scene.store.get('t')]).toMatchObject([[], { state: 'open', owner: 'other' }]);
});

it('an id is deduplicated for keepMs after its transaction has ended', async () => {
  const scene = new Scene();
  const order = saga('order', (step: Step) => step('pay', scene.logAction('pay')));
  const coordinator = scene.open([order], { keepMs: 130_000 });
  const runs = [];
  for (const ms of [0, 129_000, 62_000]) {
    await scene.clock.run(ms);
    await scene.settle(coordinator.run(order, 't'));
    runs.push(scene.log.length);
  }
  expect(runs).toEqual([1, 1, 2]);
});
