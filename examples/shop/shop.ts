/**
 * The logic of a small shop. It is independent of the engine: `main.ts` opens a real app for it, and tests open a
 * simulated one.
 */
import type { App } from 'quorate/app';
import { IdBlocks, Mutex } from 'quorate/coordination';
import { isQuorateError } from 'quorate/core';
import { defineService, implement, method, RequestError, type } from 'quorate/rpc';
import { counter, defineState, map } from 'quorate/state';
import { FinalError, saga } from 'quorate/transaction';

export const shopState = defineState(
  { stock: counter(), orders: map<string, 'reserved' | 'released'>() },
  {
    restock: ({ stock }, count: number) => stock.add(count),
    reserve({ stock, orders }, order: string) {
      if (orders.has(order)) return; // a step may run again
      if (stock.value < 1) throw Object.assign(new Error('none is left'), { code: 'sold-out' });
      stock.add(-1);
      orders.set(order, 'reserved');
    },
    release({ stock, orders }, order: string) {
      if (orders.get(order) === 'reserved') stock.add(1);
      orders.set(order, 'released');
    },
  },
  {
    summary: ({ stock, orders }) => ({
      stock: stock.value,
      sold: [...orders.values()].filter((status) => status === 'reserved').length,
    }),
  },
);

export const api = defineService('shop', {
  restock: method({ input: type<number>(), output: type<number>() }),
  order: method({ input: type<{ user: string }>(), output: type<string>(), timeoutMs: 30_000 }),
  summary: method({ output: type<{ stock: number; sold: number }>(), idempotent: true }),
});

/** The bank and the mail server. After a crash, a call may be repeated with the same key or order. */
export interface ExternalServices {
  /** Resolves with whether the card was accepted. */
  charge(key: string, user: string, order: string): Promise<boolean>;
  mail(order: string): Promise<void>;
  /** How often the books are closed, in milliseconds. @defaultValue an hour */
  readonly reportEveryMs?: number;
}

interface Sale {
  readonly order: string;
  readonly user: string;
}

/** SQL engines do not support replicated state. On them, the shop tracks no stock and sells without a limit. */
type ShopApp = Omit<App<typeof shopState>, 'state'> & { readonly state: App<typeof shopState>['state'] | undefined };

/** Starts the shop's workers on an app, and returns its service. Call it once in each process. */
export async function startShop(app: ShopApp, services: ExternalServices) {
  const sales = app.streams.stream<Sale>('sales', { partitions: 4 });

  const checkout = saga('checkout', async (step, { order, user }: Sale) => {
    const charge = async ({ key }: { key: string }) => {
      if (!(await services.charge(key, user, order))) throw new FinalError('the card was refused');
    };
    await step('reserve', () => app.state?.reserve(order), { undo: () => app.state?.release(order) });
    await step('charge', charge, { pivot: true });
    await step('publish', () => sales.append({ id: order, key: user, data: { order, user } }));
  });
  app.sagas.work([checkout]);

  const mails = app.jobs.queue<Sale>('mails');
  // After a crash, a sale can be handled again. The job's id keeps that from causing a second mail.
  sales.consume('mail', ({ data }) => mails.add(data, { id: data.order, key: data.user }));
  mails.work(({ input }) => services.mail(input.order), { concurrency: 4 });

  const books = new Mutex(app.store, 'books');
  const reports = app.jobs.queue('reports');
  reports.work(({ id, signal }) => books.run(async () => void (await app.store.put('last-report', id)), { signal }));
  await reports.schedule('books', { everyMs: services.reportEveryMs ?? 3_600_000 });

  const numbers = new IdBlocks(app.store, 'orders');
  const limiter = app.rateLimiter('orders', { limit: 600, windowMs: 60_000 });
  return implement(api, {
    restock: (count) => stockOf(app).restock(count),
    summary: () => stockOf(app).summary(),
    async order({ user }) {
      if (!(await limiter.allow(user))) throw new RequestError('rate-limited', 'too many orders');
      const order = `order-${await numbers.next()}`;
      await app.sagas.run(checkout, order, { order, user }).catch((error: unknown) => {
        throw isQuorateError(error, 'transaction-aborted') ? new RequestError('refused', error.message) : error;
      });
      return order;
    },
  });
}

function stockOf({ state }: ShopApp) {
  if (state === undefined) throw new RequestError('not-supported', 'this shop keeps no stock');
  return state;
}
