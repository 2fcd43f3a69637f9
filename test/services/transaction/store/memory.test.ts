import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { MemoryTransactionStore } from '../../../../src/entries/transaction.ts';
import { storeConformance } from './conformance.ts';

storeConformance('a store in memory', () => {
  const clock = new VirtualClock();
  return { store: new MemoryTransactionStore({ clock }), pass: (ms) => clock.run(ms) };
});

it('the memory store rejects transactions beyond maxTransactions until old transactions are deleted', async () => {
  const store = new MemoryTransactionStore({ maxTransactions: 1 });
  const create = (id: string) => store.create({ id, name: 'transfer', input: '', dueInMs: 0 });
  await create('first');
  await expect(create('second')).rejects.toMatchObject({ code: 'overloaded' });
  await store.update('first', 1, { state: 'committed' });
  expect(await store.clean(0)).toBe(1);
  await expect(create('second')).resolves.toBeNull();
});

it('the memory store counts finished transactions against maxTransactions', async () => {
  const store = new MemoryTransactionStore({ maxTransactions: 2 });
  const create = (id: string) => store.create({ id, name: 'transfer', input: '', state: 'committed', dueInMs: 0 });
  for (const id of 'aba') await create(id);
  await expect(create('c')).rejects.toMatchObject({ code: 'overloaded' });
});

it('`count` reports the maximum age and overdue time, even from different transactions', async () => {
  const clock = new VirtualClock();
  const store = new MemoryTransactionStore({ clock });
  for (const dueInMs of [25, 3, 8]) {
    await store.create({ id: `t${dueInMs}`, name: 'n', input: '', dueInMs });
    clock.advance(10);
  }
  expect(await store.count()).toEqual([{ name: 'n', open: 3, stuck: 0, oldestMs: 30, overdueMs: 17 }]);
});
