import { transformSync } from 'esbuild';
import { expect, it } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import {
  FinalError,
  MemoryTransactionStore,
  openCoordinator,
  saga,
  type Coordinator,
  type Saga,
} from 'quorate/transaction';
import type { Deployment, World } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

const DAY = 86_400_000;

/** One long-lived saga books each payment that it receives. The model: every payment is booked once, in order. */
function deploy(world: World): Deployment {
  const { clock, scale } = world;
  const settings = { clock, pollMs: 1000 * scale, leaseMs: 10_000 * scale, log() {} };
  let store = new MemoryTransactionStore({ clock });
  const running = new Map<string, Coordinator>();
  const booked = new Map<string, number>();
  let [sent, records] = [0, 0];
  const accountOf = (version: number) =>
    saga(
      'account',
      async (step) => {
        for (let round = 0; round < 5; round++) {
          const payment = await step.event<number>('paid');
          if (version > 1 && step.version > 1) await step('check', () => {});
          await step('book', ({ key }) => void booked.set(key, payment));
        }
        return step.continueAsNew(undefined);
      },
      { version },
    );
  const storeFor = (isPartitioned: () => boolean) =>
    new Proxy(store, {
      get: (_, name: 'get') =>
        name in store
          ? (...args: [string]) => (isPartitioned() ? Promise.reject(new Error('unreachable')) : store[name](...args))
          : undefined,
    });
  const web = openCoordinator({ ...settings, store: storeFor(() => false) });
  const send = (payment: number) => web.send('ann', 'paid', payment, { id: `p${payment}` });
  let deployed = 1;
  return {
    async start({ id, version }) {
      const isPartitioned = (): boolean => world.isolated.has(id) || (isOpen && running.get(id) !== worker);
      let isOpen = false;
      const worker = openCoordinator({ ...settings, store: storeFor(isPartitioned) });
      running.set(id, worker);
      [isOpen, deployed] = [true, version];
      worker.work([accountOf(version)]);
      await web.start(accountOf(version), 'ann');
    },
    stop: (id) => world.settle(running.get(id)!.close()),
    async crash(id) {
      void running.get(id)!.close();
      running.delete(id);
    },
    discover: async () => {},
    async work() {
      expect(await send(sent++)).toBe(true);
      records = (await store.get('ann'))!.steps.length;
    },
    async verify() {
      await world.pass(20_000);
      const awaitsDeploy = deployed === 1 && (await store.get('ann'))!.name !== 'account';
      expect([...booked.values()]).toEqual([...Array(awaitsDeploy ? booked.size : sent).keys()]);
    },
    verifyBounds: () => expect(records).toBeLessThan(60),
    async backUp() {
      const backup = (await store.get('ann'))!;
      return async () => {
        store = new MemoryTransactionStore({ clock });
        await store.create({ ...backup, dueInMs: 0 });
        await store.update('ann', 1, { steps: backup.steps });
        for (let token = 1; token < backup.token; token++)
          await store.claim({ owner: 'restore', names: [backup.name], leaseMs: 0, limit: 1 });
        // The payment provider resends every payment.
        for (let payment = 0; payment < sent; payment++) await send(payment);
      };
    },
    async [Symbol.asyncDispose]() {
      await world.settle(Promise.all([web, ...running.values()].map((one) => one.close())));
    },
  };
}

describeLifecycle('a saga', deploy);

it('a subscription charges each month once, for three years and through five releases', async () => {
  const clock = new VirtualClock();
  const [store, charges, problems] = [new MemoryTransactionStore({ clock }), [] as number[], [] as unknown[]];
  const sourceOf = (version: number) => `release(({ saga, FinalError, charges }) => {
    ${version > 2 ? 'class Blocked extends FinalError {}' : ''}
    class Declined extends FinalError { constructor(month) { super('declined'); this.options = { month }; } }
    return saga('subscription', async (step, first) => {
      for (let month = first; month < first + 4; month++) {
        const error = await step('charge ' + step.version, () => {
          if (month % 3 === 1) throw new Declined(month);
          charges.push(month);
        }).catch((error) => error);
        await step.sleep('grace', 10 * ${DAY});
        if (error instanceof Declined) await step('second card', () => void charges.push(error.options.month));
        await step.sleep('month', 20 * ${DAY});
      }
      return first < 32 ? step.continueAsNew(first + 4) : step.version;
    }, { version: ${version}, errors: { ${version > 2 ? 'Blocked,' : ''} Declined } });
  })`;
  for (const version of [1, 2, 3, 4, 5]) {
    const { code } = transformSync(sourceOf(version), { minify: version !== 1 && version !== 4 });
    const { default: define } = await import(
      `data:text/javascript,const release = (f) => f; export default ${encodeURIComponent(code)}`
    );
    const subscription = define({ saga, FinalError, charges }) as Saga<number>;
    const worker = openCoordinator({
      store,
      clock,
      pollMs: DAY,
      leaseMs: 4 * DAY,
      keepMs: 99 * DAY,
      onProblem: (one) => problems.push(one),
    });
    worker.work([subscription]);
    await worker.start(subscription, 'ann', 0);
    await clock.run(219 * DAY);
    await Promise.all([worker.close(), clock.run(10_000)]);
  }
  expect([charges, problems, (await store.get('ann'))!.output]).toEqual([[...Array(36).keys()], [], '{"value":5}']);
});
