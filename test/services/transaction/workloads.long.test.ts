import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { AtBranches, HeldBranches, XaBranches, type Database } from '../../../src/entries/transaction.ts';
import { budget, FIRST_SEED } from '../../support/budget.ts';
import { Bank, type MakeBranch } from './bank.ts';
import { cutConnection } from './cut-connection.ts';
import { onEachServer } from './databases.ts';
import { TestCoordinator } from './test-coordinator.ts';

const [CLIENTS, TRANSFERS, RESTARTS] = [budget(3, 4), budget(6, 25), budget(1, 4)];

onEachServer(`bank transfers (seed ${FIRST_SEED})`, (here) => {
  const coordinator = new TestCoordinator();
  const { id, store, problems } = coordinator;
  let bank: Bank;

  const byXa = (database: Database): MakeBranch => {
    const branches = new XaBranches(database, { coordinator: id, lockTimeoutMs: 200 });
    return (work) => branches.branch(work);
  };
  const byUndo = (database: Database): MakeBranch => {
    const branches = new AtBranches(database);
    return (work) => branches.branch(work);
  };
  const byHolding = (database: Database): MakeBranch => {
    const branches = new HeldBranches(database, { store, lockTimeoutMs: 200 });
    return (work) => branches.branch(work);
  };
  const recover = () => new XaBranches(here.database, { coordinator: id }).recover({ store, olderThanMs: 0 });

  beforeAll(async () => {
    await new AtBranches(here.database).createTables();
    bank = new Bank(here.database, FIRST_SEED);
    await bank.create();
  });
  beforeEach(async () => {
    problems.length = 0;
    await bank.open();
  });

  /**
   * Repeats a transfer, dropping the connection at each of its statements in turn. Resolves with the number of
   * statements.
   */
  const cutEverywhere = async (
    make: (database: Database) => MakeBranch,
    check: () => Promise<void>,
  ): Promise<number> => {
    for (let at = 0; ; at++) {
      for (const when of ['before', 'after'] as const) {
        const cut = cutConnection(here.database, at, when);
        await coordinator.run(bank.transfer(make(cut.database)));
        await check();
        if (cut.statements <= at) return at;
      }
    }
  };

  /**
   * Runs concurrent transfers and one reader while the server crashes repeatedly. Resolves with the totals that the
   * reader saw.
   */
  const crashEverywhere = async (make: MakeBranch, lock: string): Promise<number[]> => {
    const sums: number[] = [];
    let isOver = false;
    const read = async (): Promise<void> => {
      while (!isOver)
        await bank.sum(lock).then(
          (sum) => sums.push(sum),
          () => {},
        ); // the server may be down
    };
    const client = async (): Promise<void> => {
      for (let i = 0; i < TRANSFERS; i++) await coordinator.run(bank.transfer(make));
    };
    const crash = async (): Promise<void> => {
      for (let i = 0; i < RESTARTS; i++) await here.server!.restart();
    };
    const reading = read();
    await Promise.all([crash(), ...Array.from({ length: CLIENTS }, client)]);
    isOver = true;
    await reading;
    return sums;
  };

  describe('with XA branches', () => {
    const lock = 'SELECT id FROM accounts ORDER BY id FOR UPDATE';

    it('the total balance is preserved when the connection drops at any statement', async () => {
      const statements = await cutEverywhere(byXa, async () => expect(await bank.sum(lock)).toBe(Bank.total));
      expect([statements > 8, problems, await recover()]).toEqual([true, [], []]);
    });

    it('the total balance is preserved across server crashes', async () => {
      const sums = await crashEverywhere(byXa(here.database), lock);
      await recover();
      expect([new Set([...sums, await bank.sum(lock)]), problems]).toEqual([new Set([Bank.total]), []]);
    });

    it.each(['before the decision', 'after the decision', 'between two branches'] as const)(
      'the total balance is preserved when the coordinator stops %s',
      async (stopAt) => {
        await coordinator.run(bank.transfer(byXa(here.database)), stopAt);
        await coordinator.abortOpen();
        await recover();
        expect([await bank.sum(lock), await recover()]).toEqual([Bank.total, []]);
      },
    );

    it('a reader that takes no locks can see a half-committed transfer', async () => {
      await coordinator.run(bank.transfer(byXa(here.database)), 'between two branches');
      expect(await bank.sum()).not.toBe(Bank.total);
      const reading = bank.sum(lock);
      await recover();
      expect(await reading).toBe(Bank.total);
    });
  });

  describe('with AT branches', () => {
    const lock = 'UPDATE accounts SET id = id';

    beforeAll(() => new AtBranches(here.database).install('accounts'));

    it('the total balance is preserved when the connection drops at any statement', async () => {
      const statements = await cutEverywhere(byUndo, async () => expect(await bank.sum(lock)).toBe(Bank.total));
      expect([statements > 8, problems]).toEqual([true, []]);
    });

    it('the total balance is preserved across server crashes', async () => {
      const sums = await crashEverywhere(byUndo(here.database), lock);
      expect([new Set([...sums, await bank.sum(lock)]), problems]).toEqual([new Set([Bank.total]), []]);
    });
  });

  it('held branches either preserve the total balance or report a lost branch', async () => {
    let reported = 0;
    await cutEverywhere(byHolding, async () => {
      expect((await bank.sum()) !== Bank.total).toBe(problems.length > 0);
      reported += problems.splice(0).length;
      await bank.open();
    });
    expect(reported).toBeGreaterThan(0);
  });
});
