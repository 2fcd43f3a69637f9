import type { App } from 'quorate/app';
import { FinalError, saga } from 'quorate/transaction';

export const ORDER = 'order-123';

const HOUR_MS = 3_600_000;

/**
 * Gives an order five problems, among the work of healthy orders: a job in backoff, a dead job, a stuck group, a dead
 * letter and a stuck compensation. The group counts as stuck after 30 s. Returns a function that fixes their causes.
 */
export async function startOrderIncident(app: App, order = ORDER): Promise<() => void> {
  let isFixed = false;
  const failFor = (key: string | null, error: () => Error): void => {
    if (key === order && !isFixed) throw error();
  };
  const backoff = { backoffMs: HOUR_MS, maxBackoffMs: HOUR_MS };
  const [invoices, mails] = [app.jobs.queue('invoices', backoff), app.jobs.queue('mails', { maxAttempts: 1 })];
  invoices.work(({ key }) => failFor(key, () => new Error('the tax service answered 503')));
  mails.work(({ key }) => failFor(key, () => new Error('no such mailbox')));

  const orders = app.streams.stream('orders', { partitions: 1 });
  const noAddress = (): Error => new TypeError("Cannot read properties of undefined (reading 'street')");
  orders.consume('analytics', ({ key }) => failFor(key, () => new Error('unknown currency XTS')), {
    from: 'start',
    maxAttempts: 1,
  });
  orders.consume('shipping', ({ key }) => failFor(key, noAddress), {
    from: 'start',
    maxAttempts: Infinity,
    backoffMs: 1000,
    maxBackoffMs: HOUR_MS,
  });

  const checkout = saga(
    'checkout',
    async (step, id: string) => {
      const refund = (): void => failFor(id, () => new FinalError('the card account is closed'));
      await step('charge', () => 'payment 8841', { undo: refund });
      if (id === order) throw new FinalError('out of stock');
      await step('ship', () => {}, { pivot: true });
      if (id.endsWith('0')) await step.event('delivered');
    },
    { firstPauseMs: HOUR_MS, maxPauseMs: HOUR_MS },
  );
  app.sagas.work([checkout]);

  for (const key of [...Array.from({ length: 30 }, (_, index) => `order-${1200 + index}`), order]) {
    await Promise.all([
      invoices.add({ key }, { key }),
      mails.add({ key }, { key }),
      orders.append({ key, data: { key } }),
    ]);
    await app.sagas.start(checkout, key, key);
  }
  return () => void (isFixed = true);
}
