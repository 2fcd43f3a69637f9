import { expect } from 'vitest';
import { openApp, type App, type AppOptions } from 'quorate/app';
import { Mutex } from 'quorate/coordination';
import { saga } from 'quorate/transaction';
import { budget } from '../../support/budget.ts';
import { INITIAL, type Deployment, type Instance } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

/** The storage backend that an app's processes share. */
interface Backend {
  /** The arguments of `openApp` for a process. */
  argumentsOf(id: string): readonly [url: string, options?: AppOptions];
  /** Defined only if the processes form a Raft cluster themselves. */
  addressOf?(id: string): string;
}

const orders = (app: App) => app.streams.stream<number>('orders', { partitions: 3 });
const mails = (app: App) => app.jobs.queue<number>('mails');
const record = (app: App, order: number) => orders(app).append({ id: `o${order}`, key: `${order % 3}`, data: order });

/** Version 2 has an extra step. Every saga stays open until the next `verify`, so it lives through the scenario. */
const checkoutOf = (app: App, version: number) =>
  saga('checkout', async (step, order: number) => {
    await step('record', async () => void (await record(app, order)), { undo() {} });
    await step.event('paid', { timeoutMs: 3_600_000 });
    if (version > 1) await step('thank', () => {});
    return order;
  });

/**
 * A shop: an order takes its number under a lock, its saga appends a record, a consumer adds a job, and a worker mails.
 * The model: numbers have no gaps, tokens rise, each saga commits, and each order is mailed once.
 */
function deploy(backend: Backend): Deployment {
  const running = new Map<string, { app: App; checkout?: ReturnType<typeof checkoutOf> }>();
  let listed: readonly Instance[] = INITIAL;
  /** Requests go to the newest process that discovery has announced. */
  const newest = () => [...running].filter(([id]) => listed.some((one) => one.id === id)).at(-1)![1];
  const [placed, unpaid, mailed]: [number[], number[], number[]] = [[], [], []];
  let [lastToken, turns] = [0n, 0];

  async function stop(id: string): Promise<void> {
    const { app } = running.get(id)!;
    running.delete(id);
    await app.close();
  }

  return {
    async start({ id, version }) {
      const [url, options] = backend.argumentsOf(id);
      // Silence the expected log lines about stopped peers and about locks on Redis.
      const app = await openApp(url, { ...options, log: () => {} });
      mails(app).work(({ input }) => void mailed.push(input));
      orders(app).consume('mail', ({ data }) => mails(app).add(data, { id: `o${data}`, key: `${data % 3}` }));
      if (url.startsWith('redis')) return void running.set(id, { app });
      const checkout = checkoutOf(app, version);
      app.sagas.work([checkout]);
      running.set(id, { app, checkout });
    },
    async stop(id) {
      // Without a majority, the last member could not store the result of a running job, so that job would run again.
      if (backend.addressOf !== undefined && running.size === 2)
        await expect.poll(() => mails(newest().app).counts()).toMatchObject({ done: placed.length });
      await stop(id);
    },
    crash: () => Promise.reject(new Error('an app cannot crash within this process')),
    async discover(instances) {
      const missing = (from: typeof listed, of: typeof listed) =>
        of.filter(({ id }) => !from.some((one) => one.id === id));
      const { member } = newest().app;
      for (const { id } of missing(instances, listed)) await member?.changeMembers({ type: 'remove', member: id });
      for (const { id } of missing(listed, instances))
        await member?.changeMembers({ type: 'add', member: { id, address: backend.addressOf!(id) }, role: 'voter' });
      listed = [...instances];
    },
    async work() {
      if (turns++ % budget(5, 1) > 0) return; // an order costs many fsyncs
      const { app, checkout } = newest();
      const { store } = app;
      const order = await new Mutex(store, 'numbers', { unsafe: store.caps.fencing === 'none' }).run(
        async ({ token }) => {
          expect(token).toBeGreaterThan(lastToken);
          lastToken = token;
          const number = Number((await store.get('last'))?.text ?? 0) + 1;
          await store.put('last', String(number));
          return number;
        },
      );
      expect(order).toBe(placed.push(order));
      if (checkout === undefined) return void (await record(app, order));
      await app.sagas.start(checkout, `o${order}`, order);
      unpaid.push(order);
    },
    async verify() {
      const { app } = newest();
      const paid = unpaid.splice(0);
      for (const order of paid) await app.sagas.send(`o${order}`, 'paid', true);
      for (const order of paid) expect(await app.sagas.result(`o${order}`)).toBe(order);
      // A member that stopped without a majority keeps its partitions for a TTL, which each election restarts.
      await expect.poll(() => [...mailed].sort((a, b) => a - b), { timeout: 75_000 }).toEqual(placed);
    },
    verifyBounds() {},
    [Symbol.asyncDispose]: async () => void (await Promise.all([...running.keys()].map(stop))),
  };
}

/** Defines the lifecycle tests for an app, except the scenarios that cannot run on real sockets, files and clocks. */
export function describeAppLifecycle(engine: string, createBackend: () => Promise<Backend>): void {
  describeLifecycle(`an app on ${engine}`, async () => deploy(await createBackend()), {
    'a partition of six hours, with a restart on each side': 'its engine runs on the real clock',
    'a month of steady load': 'its engine runs on the real clock',
    'a restore from backup': 'databases have their own tools, and outgrowing.long.test.ts restores members',
  });
}
