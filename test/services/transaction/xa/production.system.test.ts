import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { beforeAll, expect, it } from 'vitest';
import {
  mysqlDatabase,
  Outbox,
  postgresDatabase,
  XaBranches,
  type Database,
} from '../../../../src/entries/transaction.ts';
import { ALL_SERVERS, onDatabases } from '../databases.ts';
import { TestCoordinator } from '../test-coordinator.ts';
import { smallPool } from './small-pool.ts';

onDatabases(ALL_SERVERS, 'XA on a realistically configured server', (here) => {
  const coordinator = new TestCoordinator();
  const open = (database: Database, maxKept = 0) =>
    new XaBranches(database, { coordinator: coordinator.id, maxKept, lockTimeoutMs: 40_000 });
  const run = (text: string) => here.database.connection((query) => query(text));
  const credit = (xa: XaBranches, id: number) =>
    xa.branch((query) => query(`UPDATE accounts SET money = money + 1 WHERE id = ${id}`));
  const moneyOf = async (id: number) => Number((await run(`SELECT money FROM accounts WHERE id = ${id}`))[0]!['money']);
  const poolOf = (user: string, size: number) => {
    const address = { host: '127.0.0.1', port: here.server!.port, user };
    if (here.dialect === 'postgres') {
      const pool = new pg.Pool({ ...address, database: 'postgres', max: size });
      return { open: () => postgresDatabase(pool), [Symbol.asyncDispose]: () => pool.end() };
    }
    const pool = createPool({ ...address, database: 'test', connectionLimit: size });
    return { open: () => mysqlDatabase(pool), [Symbol.asyncDispose]: () => pool.end() };
  };

  /** Credits some accounts in one transaction. */
  const pay = async (xa: XaBranches, ...accounts: number[]): Promise<void> => {
    const transaction = await coordinator.begin();
    const steps = accounts.map((id) => [credit(xa, id), coordinator.context(transaction, `credit ${id}`)] as const);
    for (const [branch, context] of steps) await branch.run(context);
    for (const [branch, context] of steps) await branch.confirm(context);
  };

  beforeAll(async () => {
    await open(here.database).createTable();
    await run('CREATE TABLE accounts (id int PRIMARY KEY, money int)');
    await run(`INSERT INTO accounts VALUES ${Array.from({ length: 10 }, (_, id) => `(${id}, 0)`).join()}`);
  });

  it.each([
    [1, 3, () => [0]],
    [2, 6, () => [0]],
    [3, 6, (own: number) => [own, 0]],
    [3, 6, (own: number) => [0, own]],
  ])('a pool of %i serves %i transactions that contend for one row (case %#)', async (size, count, accountsOf) => {
    const [xa, before] = [open(smallPool(here.database, size)), await moneyOf(0)];
    await Promise.all(Array.from({ length: count }, (_, n) => pay(xa, ...accountsOf(n + 1))));
    expect(await moneyOf(0)).toBe(before + count);
  });

  it('concurrent XA transactions do not deadlock when two Database objects share one pool', async () => {
    await using pool = poolOf(here.dialect === 'postgres' ? 'postgres' : 'root', 3);
    const [both, before] = [[open(pool.open()), open(pool.open())], await moneyOf(0)];
    await Promise.all(Array.from({ length: 8 }, (_, n) => pay(both[n % 2]!, 0)));
    expect(await moneyOf(0)).toBe(before + 8);
  });

  it('an XA branch can add a message to an outbox that has `notify` set', async () => {
    const outbox = new Outbox(here.database, { notify: here.dialect === 'postgres' });
    await outbox.createTable();
    const branch = open(here.database).branch((query) => outbox.add(query, { key: 'a', body: 1 }));
    const context = coordinator.context(await coordinator.begin(), 'add');
    await branch.run(context);
    await branch.confirm(context);
    expect((await outbox.status()).waiting).toBe(1);
  });

  it.runIf(here.dialect === 'mysql')('lists and commits XA branches when autocommit is off', async () => {
    await run('SET GLOBAL autocommit = 0');
    try {
      const [database, before] = [here.open(), await moneyOf(0)];
      await pay(open(database, 4), 0);
      const xa = open(database);
      await coordinator.run({ one: credit(xa, 0), two: credit(xa, 1) }, 'after the decision');
      await xa.recover({ store: coordinator.store, olderThanMs: 0 });
      expect([await moneyOf(0), await xa.prepared()]).toEqual([before + 2, []]);
    } finally {
      await run('SET GLOBAL autocommit = 1');
    }
  });

  it('a user with only the privileges listed in the guide can recover branches and relay messages', async () => {
    const outbox = new Outbox(here.database, { table: 'few_rights' });
    await outbox.createTable();
    const user = here.dialect === 'postgres' ? 'teller' : "teller@'127.0.0.1'";
    await run(`CREATE USER ${user}`);
    for (const table of ['accounts', 'quorate_fence', 'few_rights', 'few_rights_owners'])
      await run(`GRANT SELECT, INSERT, UPDATE, DELETE ON ${table} TO ${user}`);
    await using pool = poolOf('teller', 4);
    const [xa, theirs] = [open(pool.open()), new Outbox(pool.open(), { table: 'few_rights' })];
    await pay(xa, 0);
    await coordinator.run(
      { add: xa.branch((query) => theirs.add(query, { key: 'a', body: 1 })) },
      'after the decision',
    );
    const recover = () => xa.recover({ store: coordinator.store, olderThanMs: 0 });
    if (here.name === 'mysql') {
      await expect(recover()).rejects.toMatchObject({
        code: 'no-permission',
        message: expect.stringContaining('XA_RECOVER_ADMIN'),
      });
      await run(`GRANT XA_RECOVER_ADMIN ON *.* TO ${user}`);
    }
    expect(await recover()).toMatchObject([{ state: 'committed' }]);
    await using relay = theirs.relay(() => {});
    await relay.idle();
    expect((await theirs.status()).waiting).toBe(0);
  });
});
