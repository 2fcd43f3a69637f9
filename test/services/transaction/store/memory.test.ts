import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { MemoryTransactionStore } from '../../../../src/entries/transaction.js';
import { storeConformance } from './conformance.js';

storeConformance('a store in memory', () => {
  const clock = new VirtualClock();
  return { store: new MemoryTransactionStore({ clock }), pass: (ms) => clock.run(ms) };
});

it('refuses more transactions than its limit, until old ones are deleted', async () => {
  const store = new MemoryTransactionStore({ maxTransactions: 1 });
  const create = (id: string) => store.create({ id, name: 'transfer', input: '', dueInMs: 0 });
  await create('first');
  await expect(create('second')).rejects.toMatchObject({ code: 'overloaded' });
  await store.update('first', 1, { state: 'committed' });
  expect(await store.clean(0)).toBe(1);
  await expect(create('second')).resolves.toBeNull();
});
