import { beforeAll, expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { openCoordinator, saga, TransactionTable, XaBranches, type Step } from '../../../../src/entries/transaction.ts';
import { onEachServer } from '../databases.ts';
import { intercept } from '../intercept.ts';
import { Latch } from '../latch.ts';

const coordinator = 'the-coordinator-of-costs';

onEachServer('a saga with two XA branches', (here) => {
  let statements: string[] = [];
  beforeAll(async () => {
    await new XaBranches(here.database, { coordinator }).createTable();
    await new TransactionTable(here.database).createTables();
    const isAtRest = new Latch();
    const note = async (text: string, run: () => Promise<unknown>): Promise<unknown> => {
      statements.push(text);
      const result = await run();
      // A new coordinator polls once when it opens, and once for `work`. On MariaDB, each read ends with a COMMIT.
      const hasPolled = statements.filter((sent) => sent.includes('due > 0 AND due <=')).length === 2;
      if (hasPolled && text.includes(here.dialect === 'postgres' ? 'due > 0 AND due <=' : 'COMMIT')) isAtRest.come();
      return result;
    };
    const database = intercept(here.database, note, new VirtualClock());
    const branches = new XaBranches(database, { coordinator });
    await branches.createTable();
    const branch = branches.branch((query) => query('SELECT 1'));
    const kind = saga('transfer', async (step: Step) => {
      await step('debit', branch);
      await step('credit', branch);
    });
    const quiet = { leaseMs: 3_600_000, pollMs: 3_600_000 };
    await using opened = openCoordinator({ store: new TransactionTable(database), ...quiet });
    opened.work([kind]);
    await isAtRest.comes;
    statements = [];
    await opened.run(kind, 't1');
  });

  it('costs 17 statements on PostgreSQL, and 24 on MariaDB', () => {
    expect(statements).toHaveLength(here.dialect === 'postgres' ? 17 : 24);
  });

  // On MariaDB, all commits are synchronous.
  it.runIf(here.dialect === 'postgres')('leaves synchronous_commit on for later users of its connections', async () => {
    expect(statements.at(-1)).toContain('synchronous_commit');
    const show = () => here.database.connection((query) => query('SHOW synchronous_commit'));
    const settings = await Promise.all(Array.from({ length: 8 }, show));
    expect(settings.flat()).toEqual(Array(8).fill({ synchronous_commit: 'on' }));
  });
});
