import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { RequestError } from 'quorate/host';
import { implement, type Implementation } from 'quorate/rpc';
import { BranchFence, sqliteDatabase, type FencedOperation } from 'quorate/transaction';
import { bank, type Change, type BankFaults } from './contracts.ts';

/** The opening balances at each bank. The `closed` account rejects all changes. */
const ACCOUNTS = { ann: 1000, ben: 1000, eve: 10, closed: 0 };

/** A bank with its own database. */
export async function openBank(directory: string, name: string): Promise<Implementation> {
  const database = sqliteDatabase(new DatabaseSync(join(directory, `${name}.db`)));
  const fence = new BranchFence(database);
  await fence.createTable();
  await database.connection(async (query) => {
    await query('CREATE TABLE IF NOT EXISTS accounts (name text PRIMARY KEY, balance integer NOT NULL)');
    for (const account of Object.entries(ACCOUNTS))
      await query('INSERT INTO accounts VALUES (?, ?) ON CONFLICT DO NOTHING', account);
  });
  let faults: BankFaults = {};
  let calls = 0;
  const maybeLoseResponse = async (): Promise<void> => {
    if (faults.losesAnswers === true && ++calls % 3 !== 0) throw new Error('the answer is lost');
  };

  return implement(bank, {
    async change({ account, amount, ...part }) {
      await sleep(faults.slowMs ?? 0);
      await fence.run(operationOf(part, 'change'), async (query) => {
        const text = 'UPDATE accounts SET balance = balance + ? WHERE name = ? AND balance + ? >= 0 RETURNING balance';
        const changed = account === 'closed' ? [] : await query(text, [amount, account, amount]);
        if (changed.length === 0) throw new RequestError('refused', `${account} of ${name} is closed, or has no money`);
      });
      return maybeLoseResponse();
    },
    async undo({ account, amount, ...part }) {
      await fence.run({ ...operationOf(part, 'undo'), undoes: 'change' }, (query) =>
        query('UPDATE accounts SET balance = balance - ? WHERE name = ?', [amount, account]),
      );
      return maybeLoseResponse();
    },
    async balances() {
      const rows = await database.connection((query) => query('SELECT name, balance FROM accounts'));
      return Object.fromEntries(rows.map((row) => [String(row['name']), Number(row['balance'])]));
    },
    behave(newFaults) {
      faults = newFaults;
    },
  });
}

function operationOf(
  { transaction, branch }: Pick<Change, 'transaction' | 'branch'>,
  operation: string,
): FencedOperation {
  return { transaction, branch, operation };
}
