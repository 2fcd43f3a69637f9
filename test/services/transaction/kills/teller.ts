/*
 * A process that transfers money between accounts and kills itself partway through: `teller.ts ADDRESS ORDERS`. It
 * sends the outcomes to its parent, and exits when the parent does.
 */
import { DatabaseSync } from 'node:sqlite';
import { createPool } from 'mysql2/promise';
import postgres from 'postgres';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { isQuorateError, systemClock } from '../../../../src/entries/core.ts';
import {
  AtBranches,
  BranchFence,
  inDatabase,
  mysqlDatabase,
  openCoordinator,
  postgresDatabase,
  saga,
  sqliteDatabase,
  TransactionTable,
  XaBranches,
  type Branch,
  type Database,
  type Query,
  type Step,
} from '../../../../src/entries/transaction.ts';
import { intercept } from '../intercept.ts';

export interface Transfer {
  readonly id: string;
  readonly from: number;
  readonly to: number;
  readonly amount: number;
}

/** The instructions for a teller process. */
export interface TellerOptions {
  readonly kind: 'saga' | 'AT' | 'XA';
  /** The UUID of the coordinator. */
  readonly coordinator: string;
  readonly transfers: readonly Transfer[];
  /**
   * The one-based number of the write at which the process dies, or `null` for never. For even numbers, the write is
   * sent before the kill.
   */
  readonly diesAt: number | null;
}

function open(address: string): Database {
  if (address.startsWith('sqlite:')) return sqliteDatabase(new DatabaseSync(address.slice('sqlite:'.length)));
  if (address.startsWith('mysql:')) return mysqlDatabase(createPool({ uri: address, connectionLimit: 8 }));
  return postgresDatabase(postgres(address, { max: 8, onnotice() {} }));
}

const WRITE = /^\s*(INSERT|UPDATE|DELETE|WITH|COMMIT|PREPARE|ROLLBACK PREPARED|XA (PREPARE|COMMIT|ROLLBACK))/i;

process.once('disconnect', () => process.exit());
const [address, text] = process.argv.slice(2) as [string, string];
const { kind, coordinator: id, transfers, diesAt } = JSON.parse(text) as TellerOptions;
let writes = 0;
const database = intercept(open(address), async (statement, run) => {
  if (diesAt === null || !WRITE.test(statement) || ++writes < diesAt) return run();
  if (diesAt % 2 === 0) run().catch(() => {});
  setImmediate(() => process.kill(process.pid, 'SIGKILL'));
  return new Promise(() => {});
});

const add = (account: number, amount: number) => (query: Query) =>
  query(`UPDATE accounts SET balance = balance + ${amount} WHERE id = ${account}`);
const [fence, at] = [new BranchFence(database), new AtBranches(database)];
const change = (account: number, amount: number): Branch<unknown> => {
  const run = add(account, amount);
  if (kind === 'saga') return inDatabase(fence, { run, cancel: add(account, -amount) });
  return (kind === 'AT' ? at : new XaBranches(database, { coordinator: id })).branch(run);
};
const transfer = saga('transfer', async (step: Step, { from, to, amount }: Transfer) => {
  await step('debit', change(from, -amount));
  await step('credit', change(to, amount));
});
const coordinator = openCoordinator({
  store: new TransactionTable(database),
  leaseMs: 500,
  onProblem: () => {},
});
coordinator.work([transfer]);

/** Retries until the transfer's outcome is known, and returns whether it committed. */
async function runTransfer(order: Transfer): Promise<boolean> {
  for (;;) {
    try {
      await coordinator.run(transfer, order.id, order);
      return true;
    } catch (error) {
      if (isQuorateError(error, 'transaction-aborted')) return false;
      await sleepInBackground(systemClock, 50); // the database is unavailable
    }
  }
}

process.send!(await Promise.all(transfers.map(runTransfer)));
