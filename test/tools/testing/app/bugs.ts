// Small applications, each with one typical bug that only a fault reveals. `fixed` selects the corrected version.
import assert from 'node:assert/strict';
// eslint-disable-next-line no-restricted-imports -- these programs sleep on a virtual clock
import { setTimeout as sleep } from 'node:timers/promises';
import type { App } from 'quorate/app';
import { openTestApp } from 'quorate/app/testing';
import { Election, Mutex } from 'quorate/coordination';
import { FinalError, saga } from 'quorate/transaction';

const openWorld = (program: (app: App) => unknown) => openTestApp({ onError() {} }, (app) => void program(app));
type World = Awaited<ReturnType<typeof openWorld>>;

type Application = (fixed: boolean) => {
  program?: (app: App) => unknown;
  workload: (world: World) => Promise<unknown>;
  outcome: (world: World) => unknown;
  expected: unknown;
};

/** A call to another service: the request and the response both take time. */
async function remote<T>(effect: () => T): Promise<T> {
  await sleep(20);
  const result = effect();
  await sleep(20);
  return result;
}

/** A bank or mail provider that drops calls with a known idempotency key. */
function fakeProvider() {
  const calls = new Map<unknown, string>();
  return {
    send: (what: string, key?: string) => remote(() => void calls.set(key ?? Symbol(), what)),
    received: () => [...calls.values()].sort(),
  };
}

/** Sends a request to one process, and retries it on `c` if it fails. */
const request = (world: World, id: string, handler: (app: App) => Promise<unknown>) =>
  world.runOn(id, handler).catch(() => world.runOn('c', handler));

const addJob = (queue: string, id: string) => (world: World) => world.client().jobs.queue(queue).add(id, { id });

export const bugs: Record<string, Application> = {
  'a payout job without an idempotency key'(fixed) {
    const bank = fakeProvider();
    return {
      program: (app) =>
        app.jobs.queue<string>('payouts').work((job) => bank.send(job.input, fixed ? job.id : undefined)),
      workload: addJob('payouts', 'ann'),
      outcome: bank.received,
      expected: ['ann'],
    };
  },

  'a saga that draws its idempotency key outside a step'(fixed) {
    const bank = fakeProvider();
    const checkout = saga('checkout', async (step) => {
      const key = fixed ? await step('key', () => crypto.randomUUID()) : crypto.randomUUID();
      await step('check for fraud', () => remote(() => 'clean'));
      await step('charge', () => bank.send('charge', key), { pivot: true });
    });
    return {
      program: (app) => app.sagas.work([checkout]),
      workload: (world) => world.client().sagas.start(checkout, 'order-1'),
      outcome: bank.received,
      expected: ['charge'],
    };
  },

  'a mail that is marked as sent before it is sent'(fixed) {
    const mailer = fakeProvider();
    return {
      program: ({ jobs, store }) =>
        jobs.queue<string>('welcome').work(async ({ id, input }) => {
          if (await store.get(`sent/${id}`)) return;
          if (!fixed) await store.put(`sent/${id}`, 'yes');
          await mailer.send(input, id);
          if (fixed) await store.put(`sent/${id}`, 'yes');
        }),
      workload: addJob('welcome', 'ann'),
      outcome: mailer.received,
      expected: ['ann'],
    };
  },

  'a dual write in a request'(fixed) {
    const warehouse = fakeProvider();
    async function placeOrder({ jobs, store }: App) {
      const known = await store.get('orders/1');
      if (!known) await store.put('orders/1', 'book');
      if (!known || fixed) await jobs.queue('shipments').add('book', { id: 'order-1' });
    }
    return {
      program: (app) => app.jobs.queue<string>('shipments').work(({ id, input }) => warehouse.send(input, id)),
      workload: (world) => request(world, 'a', placeOrder),
      outcome: warehouse.received,
      expected: ['book'],
    };
  },

  'a lock without fencing'(fixed) {
    const book = (guest: string) => (app: App) =>
      new Mutex(app.store, 'guests').run(async (grant) => {
        const guests = new Set((await app.store.get('guest-list'))?.text.split(','));
        await remote(() => 'the ticket is valid');
        await app.store.put('guest-list', [...guests.add(guest)].sort().join(), fixed ? { guard: grant } : {});
      });
    return {
      workload: (world) => Promise.all([request(world, 'a', book('ann')), request(world, 'b', book('ben'))]),
      outcome: async (world) => (await world.client().store.get('guest-list'))?.text,
      expected: 'ann,ben',
    };
  },

  'a compensation that is not idempotent'(fixed) {
    const bank = fakeProvider();
    const trip = saga('trip', async (step) => {
      await step('charge', ({ key }) => bank.send('charge', key), {
        undo: (_, { transaction }) => bank.send('refund', fixed ? `${transaction}/refund` : undefined),
      });
      await step('hotel', async () => {
        if ((await remote(() => 0)) === 0) throw new FinalError('no rooms left');
      });
    });
    return {
      program: (app) => app.sagas.work([trip]),
      workload: (world) => world.client().sagas.start(trip, 'trip-1'),
      outcome: bank.received,
      expected: ['charge', 'refund'],
    };
  },

  'a consumer that adds jobs without an id'(fixed) {
    const mailer = fakeProvider();
    return {
      program({ jobs, streams }) {
        const receipts = jobs.queue<string>('receipts');
        receipts.work(({ id, input }) => mailer.send(input, id));
        streams.stream<string>('orders').consume('receipts', async ({ data, position, time }) => {
          await receipts.add(data, fixed ? { id: `${position} ${time}` } : {});
        });
      },
      workload: (world) => world.client().streams.stream('orders').append({ key: 'ann', id: 'order-1', data: 'ann' }),
      outcome: mailer.received,
      expected: ['ann'],
    };
  },

  'a consumer that buffers records in memory'(fixed) {
    const index = new Set<string>();
    return {
      program(app) {
        const buffer: string[] = [];
        const upload = (batch: string[]) => remote(() => batch.forEach((product) => index.add(product)));
        app.streams.stream<string>('products').consume('search', async ({ data }) => {
          if (fixed) await upload([data]);
          else if (buffer.push(data) === 1) globalThis.setTimeout(() => void upload(buffer.splice(0)), 2000);
        });
      },
      async workload(world) {
        const products = world.client().streams.stream('products');
        for (const id of ['desk', 'lamp']) await products.append({ key: 'office', id, data: id });
      },
      outcome: () => [...index].sort(),
      expected: ['desk', 'lamp'],
    };
  },

  'a scheduled job that takes its date from the clock'(fixed) {
    const billing = fakeProvider();
    return {
      program: (app) =>
        app.jobs.queue('invoices').work((job) => billing.send('invoice', `ann/${fixed ? job.slot : Date.now()}`)),
      async workload(world) {
        const invoices = world.client().jobs.queue('invoices');
        await invoices.schedule('hourly', { cron: '@hourly', runBy: 'workers' });
        const [hourly] = await invoices.schedules();
        await world.advance(hourly!.next! - Date.now() + 1000);
      },
      outcome: billing.received,
      expected: ['invoice'],
    };
  },

  'an import that saves its checkpoint too early'(fixed) {
    const pages = new Set<number>();
    return {
      program: (app) =>
        app.jobs.queue('imports').work(async (job) => {
          for (let page = Number(job.lastCheckpoint ?? 0); page < 3; page++) {
            if (!fixed) await job.checkpoint(page + 1);
            await remote(() => pages.add(page));
            if (fixed) await job.checkpoint(page + 1);
          }
        }),
      workload: addJob('imports', 'contacts'),
      outcome: () => [...pages].sort(),
      expected: [0, 1, 2],
    };
  },

  'a webhook that responds before its job is stored'(fixed) {
    const licenses = fakeProvider();
    async function enqueue(app: App) {
      const customer = await remote(() => 'ann');
      await app.jobs.queue('licenses').add(customer, { id: 'payment-1' });
    }
    return {
      program: (app) => app.jobs.queue<string>('licenses').work(({ id, input }) => licenses.send(input, id)),
      workload: (world) =>
        request(world, 'a', async (app) => (fixed ? enqueue(app) : void enqueue(app).catch(() => {}))),
      outcome: licenses.received,
      expected: ['ann'],
    };
  },

  'an elected relay that deletes a row before it publishes it'(fixed) {
    const outbox = new Set<string>();
    const broker = fakeProvider();
    async function relay({ signal }: { signal: AbortSignal }) {
      while (!signal.aborted) {
        for (const row of await remote(() => [...outbox])) {
          if (!fixed) await remote(() => outbox.delete(row));
          await broker.send(row, row);
          if (fixed) await remote(() => outbox.delete(row));
        }
        await sleep(5000, undefined, { signal });
      }
    }
    return {
      program: (app) => new Election(app.store, 'relay').run(relay).catch(() => {}),
      workload: () => remote(() => outbox.add('order-1')),
      outcome: broker.received,
      expected: ['order-1'],
    };
  },
};

/** The scenario for `exploreFaults`. Each run appends its trace to `traces`. */
export function scenarioOf(name: string, fixed: boolean, traces: unknown[] = []) {
  return async () => {
    const { program = () => {}, workload, outcome, expected } = bugs[name]!(fixed);
    await using world = await openWorld(program);
    await world.withFaults(() => workload(world));
    const actual = await outcome(world);
    traces.push(world.trace);
    assert.deepEqual(actual, expected, `wrong outcome: ${JSON.stringify(actual)}`);
  };
}
