import { beforeAll, beforeEach, expect, it } from 'vitest';
import {
  BranchFence,
  inDatabase,
  openCoordinator,
  saga,
  TransactionTable,
  type AnySaga,
  type Coordinator,
  type Database,
  type Query,
  type Row,
  type Step,
} from '../../../../src/entries/transaction.ts';
import { budget } from '../../../support/budget.ts';
import { cutConnection } from '../cut-connection.ts';
import type { DatabaseFixture } from '../databases.ts';
import { intercept, type Interceptor } from '../intercept.ts';

/** Sagas whose store is in the database that their steps change. */
export function jointCases(fixture: DatabaseFixture): void {
  let count = 0;
  let id: string;
  beforeAll(async () => {
    await new BranchFence(fixture.database).createTable();
    await new TransactionTable(fixture.database).createTables();
    await fixture.database.connection((query) => query('CREATE TABLE moves (id varchar(40), amount integer)'));
  });
  beforeEach(() => {
    id = `move ${++count}`;
  });

  const move = (amount: number) => (query: Query) => query(`INSERT INTO moves VALUES ('${id}', ${amount})`);
  const moves = async (): Promise<number[]> => {
    const rows = await fixture.database.connection((query) =>
      query(`SELECT amount FROM moves WHERE id = '${id}' ORDER BY amount`),
    );
    return rows.map((row: Row) => Number(row['amount']));
  };
  const transferBy = (database: Database) => {
    const fence = new BranchFence(database);
    return saga('transfer', async (step: Step, result: string) => {
      await step('debit', inDatabase(fence, { run: move(-1), cancel: move(1) }));
      await step('credit', inDatabase(fence, { run: move(1), cancel: move(-1) }));
      return result;
    });
  };
  const open = (database: Database, transactions: readonly AnySaga[] = [transferBy(database)]): Coordinator => {
    const coordinator = openCoordinator({ store: new TransactionTable(database), pollMs: 20, leaseMs: 400 });
    coordinator.work(transactions);
    return coordinator;
  };

  /** Opens a coordinator that does no background work for the duration of the test. */
  const openQuiet = async (makeSaga: (database: Database) => AnySaga, interceptor: Interceptor) => {
    let polls = 0;
    let rest = (): void => {};
    const isAtRest = new Promise<void>((resolve) => (rest = resolve));
    const database = intercept(fixture.database, async (text, run) => {
      const result = await interceptor(text, run);
      if (text.includes('due > 0 AND due <=') && ++polls === 2) rest(); // one poll when it opens, and one for `work`
      return result;
    });
    const [store, kind] = [new TransactionTable(database), makeSaga(database)];
    const coordinator = openCoordinator({ store, leaseMs: 3_600_000, pollMs: 3_600_000 });
    coordinator.work([kind]);
    await isAtRest;
    return { coordinator, kind };
  };

  it('a two-step saga costs two commits and eleven statements', async () => {
    const statements: string[] = [];
    const { coordinator, kind } = await openQuiet(transferBy, (text, run) => (statements.push(text), run()));
    await coordinator.run(kind, `${id} before`, 'done');
    statements.length = 0;
    await coordinator.run(kind, id, 'done');
    expect([statements.filter((text) => text === 'COMMIT').length, statements.length]).toEqual([2, 11]);
    await coordinator.close();
  });

  it("a saga uses the result of the attempt that committed when a step's COMMIT is retried", async () => {
    let [runs, failures] = [0, 0];
    const count = (database: Database) =>
      saga('count', async (step: Step) => {
        return (await step('count', inDatabase(new BranchFence(database), { run: () => ++runs }))) * 10;
      });
    const { coordinator, kind } = await openQuiet(count, async (text, run) => {
      if (text !== 'COMMIT' || runs === 0 || failures++ > 0) return run();
      throw Object.assign(new Error('could not serialize access'), { code: '40001' });
    });
    expect([await coordinator.run(kind, id, null), runs]).toEqual([30, 3]);
    await coordinator.close();
  });

  // MySQL has no deferred constraints.
  it.runIf(fixture.dialect !== 'mysql')('a saga aborts when a deferred foreign key fails at COMMIT', async () => {
    await fixture.database.connection(async (query) => {
      if (fixture.dialect === 'sqlite') await query('PRAGMA foreign_keys = ON');
      await query('CREATE TABLE parents (id integer PRIMARY KEY)');
      await query('CREATE TABLE children (parent integer REFERENCES parents (id) DEFERRABLE INITIALLY DEFERRED)');
    });
    const insert = inDatabase(new BranchFence(fixture.database), {
      run: (query) => query('INSERT INTO children VALUES (1)'),
    });
    const kind = saga('insert', (step: Step) => step('insert', insert));
    await using coordinator = open(fixture.database, [kind]);
    await expect(coordinator.run(kind, id)).rejects.toMatchObject({ code: 'transaction-aborted' });
  });

  it('rejects a different input for the same id, even if the calls are concurrent', async () => {
    const kind = transferBy(fixture.database);
    await using coordinator = open(fixture.database, [kind]);
    const calls = ['a', 'b', 'a'].map((input) => coordinator.run(kind, id, input));
    const reused = expect.objectContaining({ code: 'id-reused' }) as unknown;
    const ends = (await Promise.allSettled(calls)).map((end) =>
      end.status === 'fulfilled' ? end.value : (end.reason as unknown),
    );
    expect([ends, await moves()]).toEqual([
      ['a', reused, 'a'],
      [-1, 1],
    ]);
  });

  it('`run` rejects immediately when the store rejects the transaction', async () => {
    const kind = transferBy(fixture.database);
    await using coordinator = open(fixture.database, [kind]);
    await expect(coordinator.run(kind, `${id} `, 'a')).rejects.toMatchObject({ code: 'invalid-option', option: 'id' });
    const store = new TransactionTable(fixture.database, { table: 'nowhere' });
    await using other = openCoordinator({ store });
    other.work([kind]);
    await expect(other.run(kind, id, 'a')).rejects.toMatchObject({ code: 'missing-table' });
    expect(await moves()).toEqual([]);
  });

  it('`run` rejects if the coordinator closes before the saga is stored, and the saga resumes later', async () => {
    const kind = transferBy(fixture.database);
    const first = open(fixture.database, [kind]);
    const closed = expect(first.run(kind, id, 'a')).rejects.toMatchObject({ code: 'closed', outcome: 'unknown' });
    await first.close();
    await closed;
    await using second = open(fixture.database, [kind]);
    expect([await second.result(id), await moves()]).toEqual(['a', [-1, 1]]);
  });
  it('each step takes effect at most once, at whichever statement the connection drops', async () => {
    for (let at = 0, isOver = false; !isOver; at += budget(3, 1)) {
      for (const when of ['before', 'after'] as const) {
        id = `move ${++count}`;
        const cut = cutConnection(fixture.database, at, when);
        const kind = transferBy(cut.database);
        const first = open(cut.database, [kind]);
        const end = await first.run(kind, id, 'done').catch((error: { readonly outcome: string }) => error.outcome);
        await first.close();
        const second = open(fixture.database);
        const known = await second.result(id).catch((error: { readonly code: string }) => error.code);
        await second.close();
        const expected = end === 'failed' ? ['unknown-transaction', []] : ['done', [-1, 1]];
        expect([at, when, end, known, await moves()]).toEqual([at, when, end, ...expected]);
        isOver = cut.statements <= at;
      }
    }
  });
}
