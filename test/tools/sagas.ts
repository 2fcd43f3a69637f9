import { onTestFinished } from 'vitest';
import { VirtualClock } from '../../src/entries/testing.ts';
import { MemoryTransactionStore, openCoordinator } from '../../src/entries/transaction.ts';

export const DAY = 86_400_000;

/** A store with three orders that have waited for a second, and a refund that needs attention. */
export async function waitingSagas() {
  const clock = new VirtualClock();
  const store = new MemoryTransactionStore({ clock });
  const waits = [
    { type: 'event', name: 'paid', untilAgeMs: 3 * DAY },
    { type: 'sleep', name: 'cooling-off', untilAgeMs: DAY },
    { type: 'event', name: 'approved', untilAgeMs: null },
  ];
  const claimed = { input: '"private"', owner: 'a', dueInMs: 1 };
  for (const [at, wait] of waits.entries()) {
    await store.create({ ...claimed, id: `order-${at}`, name: 'order' });
    const steps = [{ name: `~begin ${wait.name}`, value: JSON.stringify({ wait }) }];
    await store.update(`order-${at}`, 1, { steps, dueInMs: DAY });
  }
  await clock.run(1000);
  await store.create({ ...claimed, id: 'refund-7', name: 'refund' });
  await store.update('refund-7', 1, {
    state: 'aborting',
    attempts: 9,
    problem: 'the <b>account</b> is closed',
    dueInMs: DAY,
  });
  const coordinator = openCoordinator({ store, clock, onError() {} });
  onTestFinished(() => coordinator.close());
  return { clock, store, coordinator, operator: coordinator.operator };
}
