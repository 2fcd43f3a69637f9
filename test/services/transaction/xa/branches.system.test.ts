import pg from 'pg';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { postgresDatabase, XaBranches, type Branch, type Query } from '../../../../src/entries/transaction.ts';
import { isThorough } from '../../../support/budget.ts';
import { ALL_SERVERS, onDatabases } from '../databases.ts';
import { TestCoordinator } from '../test-coordinator.ts';

onDatabases(ALL_SERVERS, 'an XA branch', (here) => {
  const coordinator = new TestCoordinator();
  let xa: XaBranches;
  let credit: Required<Branch<unknown>>;

  const balance = async (): Promise<number> => {
    const [row] = await here.database.connection((query) => query('SELECT balance FROM accounts WHERE id = 1'));
    return Number(row!['balance']);
  };
  const add = (query: Query) => query('UPDATE accounts SET balance = balance + 10 WHERE id = 1');
  const start = async () => coordinator.context(await coordinator.begin(), 'credit');

  beforeAll(async () => {
    xa = new XaBranches(here.database, { coordinator: coordinator.id });
    await xa.createTable();
    await here.database.connection((query) => query('CREATE TABLE accounts (id int PRIMARY KEY, balance int)'));
    credit = xa.branch(add);
  });
  beforeEach(async () => {
    await here.database.transaction(async (query) => {
      await query('DELETE FROM accounts');
      await query('INSERT INTO accounts VALUES (1, 100)');
    });
  });

  it('takes effect when it is confirmed', async () => {
    const context = await start();
    const branch = xa.branch(async (query) => {
      await add(query);
      return 'receipt';
    });
    expect(await branch.run(context)).toBe('receipt');
    expect(await balance()).toBe(100);
    await branch.confirm(context);
    expect(await balance()).toBe(110);
  });

  it('rolls back when it is cancelled', async () => {
    const context = await start();
    await credit.run(context);
    await credit.cancel(context);
    expect(await balance()).toBe(100);
    expect(await xa.prepared()).toEqual([]);
  });

  it('`confirm` and `cancel` are idempotent, even when called concurrently', async () => {
    const [done, undone] = [await start(), await start()];
    await credit.run(done);
    await Promise.all([credit.confirm(done), credit.confirm(done), credit.confirm(done)]);
    await credit.run(undone);
    await Promise.all([credit.cancel(undone), credit.cancel(undone), credit.cancel(undone)]);
    await credit.confirm(done);
    await credit.cancel(undone);
    expect(await balance()).toBe(110);
  });

  it('rejects a second `run` of the same branch', async () => {
    const context = await start();
    await credit.run(context);
    await expect(credit.run(context)).rejects.toMatchObject({ code: 'branch-prepared' });
    await credit.confirm(context);
    await expect(credit.run(context)).rejects.toMatchObject({ code: 'branch-ended' });
    expect(await balance()).toBe(110);
  });

  it('leaves no prepared transaction when the work throws', async () => {
    const context = await start();
    const failure = new Error('no such account');
    const failing = xa.branch(async (query) => {
      await add(query);
      throw failure;
    });
    await expect(failing.run(context)).rejects.toBe(failure);
    expect(await xa.prepared()).toEqual([]);
    await credit.run(context); // the id is free
    await credit.cancel(context);
  });

  it.runIf(isThorough)('survives two crashes of the server', async () => {
    const [done, undone] = [await start(), await start()];
    await xa.branch(add).run(done);
    const insert = xa.branch((query) => query('INSERT INTO accounts VALUES (2, 5)'));
    await insert.run(undone);
    await here.server!.restart();
    await credit.cancel(await start()); // a write just before the crash
    await here.server!.restart();
    expect(await xa.prepared()).toHaveLength(2);
    await credit.confirm(done);
    await insert.cancel(undone);
    expect(await balance()).toBe(110);
    expect(await xa.prepared()).toEqual([]);
  });

  it('uses the fence to decide whether a branch that is not prepared was committed', async () => {
    const never = await start();
    await credit.cancel(never);
    await expect(credit.confirm(never)).rejects.toMatchObject({ code: 'branch-lost' });
    const done = await start();
    await credit.run(done);
    await credit.confirm(done);
    await expect(credit.cancel(done)).rejects.toMatchObject({ code: 'branch-committed' });
    await credit.confirm(done);
    expect(await balance()).toBe(110);
  });

  it('records a manual abort, and fails a later confirm with `branch-lost`', async () => {
    const context = await start();
    await credit.run(context);
    const other = new XaBranches(here.database, { coordinator: 'an-operator-of-the-bank' });
    const [found] = await other.prepared();
    await other.settle(found!, 'abort', 'ann: the coordinator is lost');
    expect([await balance(), await xa.prepared()]).toEqual([100, []]);
    const { transaction, branch } = context;
    const record = { transaction, branch, decision: 'abort', reason: 'ann: the coordinator is lost' };
    expect(await xa.settled()).toMatchObject([record]);
    await expect(credit.confirm(context)).rejects.toMatchObject({ code: 'branch-lost' });
    await expect(other.settle(found!, 'abort', 'again')).rejects.toMatchObject({ code: 'not-prepared' });
    await expect(other.settle(found!, 'abort', '')).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('rejects `run` after it was cancelled', async () => {
    const context = await start();
    await credit.cancel(context);
    await expect(credit.run(context)).rejects.toMatchObject({ code: 'branch-ended' });
  });

  it('an early cancel waits for work that is still running', async () => {
    const context = await start();
    let cancelling: unknown;
    const slow = xa.branch(async (query) => {
      await add(query);
      cancelling = credit.cancel(context);
      const first = await Promise.race([cancelling, query('SELECT 1')]);
      expect(first).toHaveLength(1);
    });
    await slow.run(context);
    await cancelling;
    expect(await xa.prepared()).toEqual([]);
    expect(await balance()).toBe(100);
  });

  it('fails when the work swallows an error that aborted the transaction', async () => {
    const context = await start();
    const careless = xa.branch(async (query) => {
      await add(query);
      await query('SELECT nonsense').catch(() => {});
    });
    if (here.dialect === 'postgres') await expect(careless.run(context)).rejects.toThrow(/nonsense/);
    else await careless.run(context); // on MariaDB the transaction survives the error
    await credit.cancel(context);
    expect(await balance()).toBe(100);
  });

  it('fails when the work ended the transaction itself', async () => {
    const context = await start();
    const wrong = xa.branch((query) => query('ROLLBACK'));
    await expect(wrong.run(context)).rejects.toThrow(
      here.dialect === 'postgres' ? /leave out BEGIN, COMMIT and ROLLBACK/ : /XA/,
    );
    await credit.cancel(context);
    expect(await xa.prepared()).toEqual([]);
  });

  it.runIf(here.dialect === 'postgres')('fails when its transaction was rolled back through the driver', async () => {
    let client: pg.PoolClient;
    const pool = new pg.Pool({ connectionString: here.address }).on('acquire', (taken) => (client = taken));
    onTestFinished(() => pool.end());
    const own = new XaBranches(postgresDatabase(pool), { coordinator: coordinator.id });
    const wrong = own.branch(async () => void (await client.query('ROLLBACK')));
    await expect(wrong.run(await start())).rejects.toMatchObject({ code: 'transaction-over' });
  });

  it('accepts special characters in names, and rejects names that are too long', async () => {
    const context = { ...(await start()), branch: "d'é:%" };
    await credit.run(context);
    expect(await xa.prepared()).toMatchObject([{ transaction: context.transaction, branch: context.branch }]);
    await credit.cancel(context);
    const long = { ...(await start()), branch: 'x'.repeat(128) };
    await expect(credit.run(long)).rejects.toThrow(/it must be at most \d+ bytes/);
    await credit.cancel(long);
  });

  it("lists and commits a branch whose name exceeds the length limit only because of a saga's counter suffix", async () => {
    const started = await start();
    const bytes = (here.database.dialect === 'mysql' ? 63 : 189 - started.transaction.length) - coordinator.id.length;
    const context = { ...started, branch: `${'ééé'.padEnd(bytes - 15, 'x')} ~1000000.12` };
    await credit.run(context);
    expect(await xa.prepared()).toMatchObject([{ coordinator: coordinator.id, branch: context.branch }]);
    await credit.confirm(context);
    expect(await balance()).toBe(110);
    await expect(credit.run({ ...context, branch: `x${context.branch}` })).rejects.toMatchObject({
      code: 'invalid-option',
    });
  });

  describe('recovery', () => {
    const recover = (options = {}) =>
      xa.recover({ store: coordinator.store, olderThanMs: 0, orphanAfterMs: 0, ...options });

    it('commits or rolls back prepared branches according to the stored decision', async () => {
      const branches = { credit, insert: xa.branch((query) => query('INSERT INTO accounts VALUES (2, 5)')) };
      await coordinator.run(branches, 'between two branches');
      expect(await recover()).toMatchObject([{ branch: 'credit', state: 'committed' }]);
      const failing = xa.branch(() => Promise.reject(new Error('no room')));
      await coordinator.run({ credit, failing }, 'after the decision');
      expect(await recover()).toMatchObject([{ state: 'rolled-back' }]);
      expect([await balance(), await recover()]).toEqual([110, []]);
    });

    it('skips branches that are too recent or undecided', async () => {
      const [unknown, undecided] = [coordinator.context('unknown', 'credit'), await start()];
      await credit.run(unknown);
      expect(await recover({ olderThanMs: 60_000 })).toEqual([]);
      await credit.confirm(unknown);
      await credit.run(undecided);
      expect(await recover()).toMatchObject([{ state: 'open' }]);
      await credit.confirm(undecided);
      expect(await balance()).toBe(120);
    });

    it('reports the branches of other coordinators, and the tables that they lock', async () => {
      const other = new TestCoordinator();
      const theirs = new XaBranches(here.open(), { coordinator: other.id });
      await other.run({ credit: theirs.branch(add) }, 'after the decision');
      const [orphan, ...more] = await recover();
      const tables = here.dialect === 'postgres' ? ['accounts', 'quorate_fence'] : null;
      expect([orphan, more]).toMatchObject([{ coordinator: other.id, state: 'orphan', tables }, []]);
      expect(orphan!.ageMs).toBeLessThan(10_000);
      expect(await recover({ orphanAfterMs: 600_000 })).toEqual([]);
      await theirs.recover({ store: other.store, olderThanMs: 0 });
      expect(await balance()).toBe(110);
    });
  });

  // MariaDB always allows prepared transactions.
  it.runIf(here.dialect === 'postgres')(
    'explains how to enable prepared transactions when they are disabled',
    async () => {
      await here.database.connection((query) => query('ALTER SYSTEM SET max_prepared_transactions = 0'));
      // Otherwise the server would not start, since its WAL still has prepared transactions.
      await here.database.connection((query) => query('CHECKPOINT'));
      await here.server!.restart();
      const context = await start();
      await expect(credit.run(context)).rejects.toMatchObject({
        code: 'prepare-disabled',
        message: expect.stringContaining('set max_prepared_transactions') as string,
      });
      await here.database.connection((query) => query('ALTER SYSTEM RESET max_prepared_transactions'));
      await here.server!.restart();
    },
  );
});
