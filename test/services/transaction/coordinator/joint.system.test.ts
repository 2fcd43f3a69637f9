import { expect, it } from 'vitest';
import {
  BranchFence,
  inDatabase,
  openCoordinator,
  saga,
  TransactionTable,
  type Step,
} from '../../../../src/entries/transaction.js';
import { onEachServer } from '../databases.js';

onEachServer('a saga with its store beside it', (here) => {
  it('is seen by operators while its first step takes long', async () => {
    const [fence, store] = [new BranchFence(here.database), new TransactionTable(here.database)];
    await fence.createTable();
    await store.createTables();
    let end = (): void => {};
    const isOver = new Promise<void>((resolve) => (end = resolve));
    const kind = saga('slow', (step: Step) => step('slow', inDatabase(fence, { run: () => isOver.then(() => 5) })));
    await using coordinator = openCoordinator({ store, transactions: [kind], leaseMs: 100 });
    const call = coordinator.run(kind, 's1');
    await expect.poll(() => coordinator.operator.list()).toMatchObject([{ id: 's1', state: 'open' }]);
    end();
    expect(await call).toBe(5);
    expect(await store.get('s1')).toMatchObject({ state: 'committed', token: 1 });
  });
});
