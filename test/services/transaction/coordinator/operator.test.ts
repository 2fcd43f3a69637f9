import { expect, it } from 'vitest';
import {
  MemoryTransactionStore,
  TransactionOperator,
  type TransactionStore,
} from '../../../../src/entries/transaction.ts';

it('a subclass of `TransactionOperator` can have a field named `store`', async () => {
  class Support extends TransactionOperator {
    private readonly store: TransactionStore;

    constructor(store: TransactionStore) {
      super(store);
      this.store = store;
    }

    open(id: string) {
      return this.store.create({ id, name: 'refund', input: '', dueInMs: 0 });
    }
  }
  const support = new Support(new MemoryTransactionStore());
  await support.open('a');
  expect(await support.list()).toMatchObject([{ id: 'a' }]);
});
