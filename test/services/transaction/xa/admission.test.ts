import { expect, it, vi } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { registerPool, sharedPool } from '../../../../src/engines/sql/pools.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Database } from '../../../../src/entries/transaction.ts';
import { Admission } from '../../../../src/services/transaction/xa/admission.ts';

it.each([
  ['stops probing a pool that has reached its known size', 2, false],
  ['keeps probing a pool that is below its known size', 3, true],
])('XA admission %s', async (_, size, probes) => {
  const clock = new VirtualClock();
  const connect = vi.fn(async () => ({ query: async () => [], release() {} }));
  const database = registerPool({}, new Database({ dialect: 'postgres', connect, clock }), sharedPool(size, connect));
  const { signal } = new AbortController();
  const [boundsFor, prepare] = [() => ({}) as never, () => sleep(clock, 1000)];
  const run = (transaction: string) =>
    Admission.of(database).run({ transaction, signal } as never, 5000, boundsFor, prepare);
  const first = run('a');
  await clock.run(100);
  connect.mockClear();
  await Promise.all([first, run('b'), clock.run(5000)]);
  expect(connect.mock.calls.length > 0).toBe(probes);
});
