import { expect, it } from 'vitest';
import {
  BranchFence,
  inDatabase,
  openCoordinator,
  saga,
  TransactionTable,
  type Step,
} from '../../../../src/entries/transaction.ts';
import { onEachServer } from '../databases.ts';

onEachServer('a saga whose store is in the same database as its steps', (here) => {
  it('operators can see a transaction while its slow first step is still running', async () => {
    const [fence, store] = [new BranchFence(here.database), new TransactionTable(here.database)];
    await fence.createTable();
    await store.createTables();
    let end = (): void => {};
    const isOver = new Promise<void>((resolve) => (end = resolve));
    const kind = saga('slow', (step: Step) => step('slow', inDatabase(fence, { run: () => isOver.then(() => 5) })));
    await using coordinator = openCoordinator({ store, leaseMs: 100 });
    coordinator.work([kind]);
    const call = coordinator.run(kind, 's1');
    await expect.poll(() => coordinator.operator.list()).toMatchObject([{ id: 's1', state: 'open' }]);
    end();
    expect(await call).toBe(5);
    expect(await store.get('s1')).toMatchObject({ state: 'committed', token: 1 });
  });
});
