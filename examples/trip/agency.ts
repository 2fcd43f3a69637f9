import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { isQuorateError } from 'quorate/core';
import { implement, type Implementation } from 'quorate/rpc';
import {
  openCoordinator,
  saga,
  sqliteDatabase,
  TransactionTable,
  type Branch,
  type BranchContext,
} from 'quorate/transaction';
import { note } from '../helpers/stories.ts';
import { agency, SELLERS, type SellerClient, type Trip } from './contracts.ts';

/**
 * Books all parts of a trip or none, using try-confirm-cancel (TCC). Stores each trip's progress in its own database.
 */
export async function openAgency(
  directory: string,
  sellers: Readonly<Record<string, SellerClient>>,
): Promise<Implementation> {
  const reservation = (name: string, day: string): Branch<void> => {
    const call = (operation: 'reserve' | 'confirm' | 'cancel') => async (context: BranchContext) => {
      const { transaction, branch, signal } = context;
      try {
        await sellers[name]![operation]({ transaction, branch, day }, { signal });
        note(transaction, `${operation} a ${name} on ${day}: done`);
      } catch (error) {
        note(transaction, `${operation} a ${name} on ${day}: ${isQuorateError(error) ? error.code : String(error)}`);
        throw error;
      }
    };
    return { run: call('reserve'), confirm: call('confirm'), cancel: call('cancel') };
  };

  const trip = saga('trip', async (step, { day }: Trip) => {
    await Promise.all(SELLERS.map((name) => step(name, reservation(name, day))));
  });

  const store = new TransactionTable(sqliteDatabase(new DatabaseSync(join(directory, 'agency.db'))));
  await store.createTables();
  const leaseMs = 1000; // short, so that bookings resume soon after a crash
  const coordinator = openCoordinator({ store, leaseMs });
  coordinator.work([trip]);
  return implement(agency, {
    async book(order) {
      try {
        await coordinator.run(trip, order.id, order);
        return { isBooked: true };
      } catch (error) {
        if (!isQuorateError(error, 'transaction-aborted')) throw error;
        return { isBooked: false };
      }
    },
  });
}
