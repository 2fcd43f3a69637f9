import { beforeAll, beforeEach, expect, it } from 'vitest';
import { isQuorateError } from '../../../../src/entries/core.ts';
import { HeldBranches, type Branch, type HeldOptions, type Query } from '../../../../src/entries/transaction.ts';
import { until } from '../../../support/until.ts';
import { onEachServer } from '../databases.ts';
import { TestCoordinator } from '../test-coordinator.ts';

onEachServer('a held branch', (here) => {
  const coordinator = new TestCoordinator();
  const { store } = coordinator;
  let held: HeldBranches;
  let credit: Required<Branch<unknown>>;

  const balance = async (id = 1): Promise<number> => {
    const [row] = await here.database.connection((query) => query(`SELECT balance FROM accounts WHERE id = ${id}`));
    return Number(row!['balance']);
  };
  const add = (query: Query) => query('UPDATE accounts SET balance = balance + 10 WHERE id = 1');
  const start = async () => coordinator.context(await coordinator.begin(), 'credit');
  const open = (options: Partial<HeldOptions> = {}) => new HeldBranches(here.database, { store, ...options });

  beforeAll(async () => {
    held = open();
    await held.createTable();
    await here.database.connection((query) => query('CREATE TABLE accounts (id int PRIMARY KEY, balance int)'));
    credit = held.branch(add);
  });
  beforeEach(async () => {
    await here.database.transaction(async (query) => {
      await query('DELETE FROM accounts');
      await query('INSERT INTO accounts VALUES (1, 100), (2, 100)');
    });
  });

  it('takes effect when it is confirmed', async () => {
    const context = await start();
    const branch = held.branch(async (query) => {
      await add(query);
      return 'receipt';
    });
    expect(await branch.run(context)).toBe('receipt');
    expect(await branch.run(context)).toBe('receipt');
    expect(await balance()).toBe(100);
    await branch.confirm(context);
    await branch.confirm(context);
    expect(await balance()).toBe(110);
  });

  it('rolls back when it is cancelled or its work throws', async () => {
    const [context, failing] = [await start(), await start()];
    await credit.run(context);
    await credit.cancel(context);
    await credit.cancel(context);
    const failure = new Error('no such account');
    const fails = held.branch(async (query) => {
      await add(query);
      throw failure;
    });
    await expect(fails.run(failing)).rejects.toBe(failure);
    await fails.cancel(failing);
    expect([await balance(), held.size]).toEqual([100, 0]);
  });

  it('rejects `run` after it was cancelled', async () => {
    const [early, late] = [await start(), await start()];
    await credit.cancel(early);
    await credit.run(late);
    await credit.cancel(late);
    await expect(credit.run(early)).rejects.toMatchObject({ code: 'branch-ended' });
    await expect(credit.run(late)).rejects.toMatchObject({ code: 'branch-ended' });
  });

  it('looks up and applies the decision if the coordinator does not deliver it in time', async () => {
    const impatient = open({ askAfterMs: 50 }).branch(add);
    const [done, undone] = [await start(), await start()];
    await impatient.run(done);
    await coordinator.decide(done.transaction, 'commit');
    await until(async () => (await balance()) === 110);
    await impatient.run(undone);
    await coordinator.decide(undone.transaction, 'abort');
    await until(async () => (await here.database.transaction(add)).length === 0);
    expect(await balance()).toBe(120);
  });

  it.each([
    ['does not answer', { store: { get: () => new Promise<null>(() => {}) } }],
    ['cannot be reached', { store: { get: () => Promise.reject(new Error('down')) } }],
    ['never decides', { maxHoldMs: 100 }],
  ])('rolls back when the coordinator %s', async (_, options) => {
    const branches = open({ askAfterMs: 50, ...options });
    const context = await start();
    await branches.branch(add).run(context);
    await until(async () => branches.size === 0);
    expect(await balance()).toBe(100);
    await expect(branches.branch(add).confirm(context)).rejects.toMatchObject({ code: 'branch-lost' });
  });

  it('does not count the duration of its work as time spent waiting for the coordinator', async () => {
    const branches = open({ askAfterMs: 10, store: { get: () => Promise.reject(new Error('down')) } });
    const sleep = here.dialect === 'postgres' ? 'SELECT pg_sleep(0.2)' : 'SELECT SLEEP(0.2)';
    expect(await branches.branch((query) => query(sleep)).run(await start())).toHaveLength(1);
    await until(async () => branches.size === 0);
  });

  it('rejects branches beyond maxOpen', async () => {
    const few = open({ maxOpen: 1 });
    const [first, second] = [await start(), await start()];
    await few.branch(add).run(first);
    await expect(few.branch(add).run(second)).rejects.toMatchObject({ code: 'overloaded' });
    await few.branch(add).cancel(first);
    await few.branch(add).run(second);
    await few.branch(add).cancel(second);
  });

  it('is not atomic: a branch is lost if the database restarts after the commit decision', async () => {
    const other = held.branch((query) => query('UPDATE accounts SET balance = balance - 10 WHERE id = 2'));
    const transaction = await coordinator.begin();
    const [debit, deposit] = ['debit', 'credit'].map((name) => coordinator.context(transaction, name));
    await other.run(debit!);
    await credit.run(deposit!);
    await coordinator.decide(transaction, 'commit');
    await other.confirm(debit!);
    await here.server!.restart();
    await until(async () => {
      const error = await Promise.resolve(credit.confirm(deposit!)).catch((reason: unknown) => reason);
      return isQuorateError(error, 'branch-lost');
    });
    expect([await balance(1), await balance(2)]).toEqual([100, 90]);
  });
});
