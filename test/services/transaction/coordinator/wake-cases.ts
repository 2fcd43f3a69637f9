import { expect } from 'vitest';
import { saga, type Coordinator } from '../../../../src/entries/transaction.ts';

/** Options with which only a wake can make progress in time. */
export const RARE_POLLS = { pollMs: 3_600_000, leaseMs: 4 * 3_600_000 };

export const order = saga('order', (step) => step('charge', () => 7, { pivot: true }));
export const approval = saga('approval', (step) => step.event('approved'));

/** Starts, signals, aborts and awaits sagas that another coordinator runs. */
export async function expectWakes(
  web: Coordinator,
  worker: Coordinator,
  settle: () => Promise<unknown>,
): Promise<void> {
  worker.work([order, approval]);
  for (const id of ['first', 'second']) expect(await web.run(order, id)).toBe(7);
  for (const id of ['approved', 'aborted']) await web.start(approval, id);
  await settle();
  await web.send('approved', 'approved', 8);
  expect(await web.result('approved')).toBe(8);
  await web.operator.abort('aborted');
  await expect(web.result('aborted')).rejects.toMatchObject({ cause: { code: 'aborted-by-operator' } });
  const burst = await Promise.all(Array.from({ length: 300 }, (_, index) => web.run(order, `burst-${index}`)));
  expect(new Set(burst)).toEqual(new Set([7]));
}
