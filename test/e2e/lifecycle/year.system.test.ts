import { expect, it, vi } from 'vitest';
import { openCoordinator, saga } from '../../../src/entries/transaction.ts';
import { inCluster } from '../../services/app/embedded/cluster.ts';

const DAY_MS = 86_400_000;
/**
 * Each simulated day carries this many seconds of load. The default size limit (for a 4 GiB heap) is scaled down to
 * match.
 */
const SECONDS = 4;
const maxBytes = Math.floor((1020 * 2 ** 20 * SECONDS) / 86_400);

const idOf = (order: number) => String(order).padStart(36, '0');

it(
  'an app runs a year of jobs, stream records, sagas and cancellations with no error or warning',
  { timeout: 480_000 },
  inCluster('a', async (cluster) => {
    const { clock } = cluster;
    let day = 0;
    // The clock skips the idle hours, with their heartbeats and polls.
    const busyMs = clock.now.bind(clock);
    clock.now = () => day * DAY_MS + busyMs();
    clock.wall = () => 1.8e12 + clock.now();
    const log = vi.fn();
    const app = await cluster.startAll({ maxBytes, log });
    const ran = { steps: 0, jobs: 0, reminders: 0 };
    const checkout = saga('checkout', async (step, order: number) => {
      for (const name of ['reserve', 'charge', 'ship']) await step(name, () => idOf(ran.steps++), { undo() {} });
      return order;
    });
    const [mails, reminders] = [app.jobs.queue('mails'), app.jobs.queue('reminders')];
    const sales = app.streams.stream('sales');
    mails.work(() => void ran.jobs++, { concurrency: 10 });
    reminders.work(() => void ran.reminders++);
    for (; day < 365; day++) {
      await using sagas = openCoordinator({ store: app.transactions, clock, log });
      sagas.work([checkout]);
      await cluster.sleep(1000); // a new coordinator runs its cleanup immediately
      for (let order = day * SECONDS; order < (day + 1) * SECONDS; order++) {
        await Promise.all([
          sagas.run(checkout, idOf(order), order),
          mails.addMany(Array.from({ length: 10 }, () => ({ input: { order } }))),
          sales.append(Array.from({ length: 10 }, () => ({ data: { order } }))),
          reminders.add({ order }, { delayMs: DAY_MS }).then(({ id }) => reminders.cancel(id)),
        ]);
      }
      const repeated = Math.max(day - 6, 0) * SECONDS;
      expect(await sagas.run(checkout, idOf(repeated), repeated)).toBe(repeated);
      await cluster.sleep(1000);
    }
    expect(ran).toEqual({ steps: 3 * 365 * SECONDS, jobs: 10 * 365 * SECONDS, reminders: 0 });
    expect([...cluster.errors, ...log.mock.calls]).toEqual([]);
  }),
);
