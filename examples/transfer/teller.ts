import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { isQuorateError } from 'quorate/core';
import { implement, type Implementation } from 'quorate/rpc';
import { openCoordinator, saga, sqliteDatabase, TransactionTable, type StepContext } from 'quorate/transaction';
import { note } from '../helpers/stories.ts';
import { teller, type Account, type BankClient, type Change, type Transfer } from './contracts.ts';

/** Coordinates transfers as sagas, and stores their progress in its own database. */
export async function openTeller(
  directory: string,
  banks: Readonly<Record<string, BankClient>>,
): Promise<Implementation> {
  const change =
    ({ bank, name }: Account, amount: number, operation: 'change' | 'undo') =>
    async (context: StepContext) => {
      const { transaction, branch, signal } = context;
      const text = `${operation} ${name} of ${bank} by ${amount}`;
      const request: Change = { transaction, branch, account: name, amount };
      try {
        await banks[bank]![operation](request, { signal });
        note(transaction, `${text}: done`);
      } catch (error) {
        note(transaction, `${text}: ${isQuorateError(error) ? error.code : String(error)}`);
        throw error;
      }
    };

  const transfer = saga('transfer', async (step, { from, to, amount }: Transfer) => {
    await step('debit', change(from, -amount, 'change'), {
      undo: (_, context) => change(from, -amount, 'undo')(context),
    });
    await step('credit', change(to, amount, 'change'), { undo: (_, context) => change(to, amount, 'undo')(context) });
  });

  const store = new TransactionTable(sqliteDatabase(new DatabaseSync(join(directory, 'teller.db'))));
  await store.createTables();
  const leaseMs = 1000; // short, so that transfers resume soon after a crash
  const coordinator = openCoordinator({ store, leaseMs });
  coordinator.work([transfer]);
  return implement(teller, {
    async transfer(order) {
      try {
        await coordinator.run(transfer, order.id, order);
        return { isDone: true, reason: '' };
      } catch (error) {
        if (!isQuorateError(error, 'transaction-aborted')) throw error;
        return { isDone: false, reason: error.message };
      }
    },
  });
}
