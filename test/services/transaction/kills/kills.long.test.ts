import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { beforeAll, expect, it } from 'vitest';
import { AtBranches, TransactionTable, XaBranches } from '../../../../src/entries/transaction.ts';
import { budget } from '../../../support/budget.ts';
import { bundledForTests } from '../../../e2e/process/bundle.ts';
import { onEachDatabase } from '../databases.ts';
import type { TellerOptions, Transfer } from './teller.ts';

/**
 * The highest write number at which a process is killed. By then, each process is also recovering work left by several
 * earlier processes.
 */
const LAST_WRITE = 45;

/** The interval between kill points, in writes. */
const STEP = budget(9, 3);

const BALANCE = 20;

const program = bundledForTests(['test/services/transaction/kills/teller.ts']);

/** Runs a teller process, and resolves with whether each transfer committed, or `null` if the process was killed. */
function runTeller(address: string, orders: TellerOptions): Promise<readonly boolean[] | null> {
  const child = fork(program('teller'), [address, JSON.stringify(orders)], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  return new Promise((resolve, reject) => {
    child.once('message', (ends: readonly boolean[]) => {
      resolve(ends);
      child.kill('SIGKILL');
    });
    child.once('exit', (code, signal) => {
      if (signal === 'SIGKILL') resolve(null);
      else reject(new Error(`the process ended with ${code}`));
    });
  });
}

onEachDatabase('transfers whose process is killed at successive writes', (here) => {
  beforeAll(async () => {
    const { database } = here;
    await new TransactionTable(database).createTables();
    await database.connection((query) =>
      query('CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL CHECK (balance >= 0))'),
    );
    await new AtBranches(database).install('accounts');
  });

  const kinds = (['saga', 'AT', 'XA'] as const).filter((kind) => kind !== 'XA' || here.dialect !== 'sqlite');
  it.each(kinds)('%s transfers leave every balance correct', { timeout: 600_000 }, async (kind) => {
    const accounts = [0, 1, 2];
    await here.database.transaction(async (query) => {
      await query('DELETE FROM accounts');
      for (const id of accounts) await query(`INSERT INTO accounts VALUES (${id}, ${BALANCE})`);
    });
    const coordinator = randomUUID();
    const orders = { kind, coordinator };
    const transfers: Transfer[] = [];
    for (let diesAt = 1; diesAt <= LAST_WRITE; diesAt += STEP) {
      const count = transfers.length;
      transfers.push({ id: `${kind} ${count}`, from: count % 3, to: (count + 1) % 3, amount: 1 + ((count * 7) % 15) });
      const life = runTeller(here.address, { ...orders, transfers: transfers.slice(-2), diesAt });
      if (count % 4 === 3) await here.server?.restart(); // the process also loses its database
      await life;
    }
    const ends = (await runTeller(here.address, { ...orders, transfers, diesAt: null }))!;
    const done = transfers.filter((_, at) => ends[at]);
    const expected = accounts.map((id) =>
      done.reduce((sum, { from, to, amount }) => sum + (to === id ? amount : 0) - (from === id ? amount : 0), BALANCE),
    );
    const rows = await here.database.connection((query) => query('SELECT balance FROM accounts ORDER BY id'));
    expect(rows.map(({ balance }) => Number(balance))).toEqual(expected);
    // The earlier transfers may all have aborted, since each lost its process.
    const last = { id: `${kind} last`, from: 0, to: 1, amount: 0 };
    expect(await runTeller(here.address, { ...orders, transfers: [last], diesAt: null })).toEqual([true]);
    if (kind === 'XA') expect(await new XaBranches(here.database, { coordinator }).prepared()).toEqual([]);
  });
});
