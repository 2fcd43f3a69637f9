import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { tablesOf } from '../../../src/engines/sql/create.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import {
  BranchFence,
  HeldBranches,
  Inbox,
  inDatabase,
  mysqlDatabase,
  openCoordinator,
  Outbox,
  postgresDatabase,
  saga,
  TransactionTable,
  type Query,
} from '../../../src/entries/transaction.ts';
import { onEachServer } from '../../services/transaction/databases.ts';

onEachServer('database privileges', (here) => {
  const isPostgres = here.dialect === 'postgres';

  async function logIn(user: string, ...grants: string[]) {
    await here.database.connection(async (query) => {
      const name = isPostgres ? user : `${user}@'127.0.0.1'`;
      await query(`CREATE USER ${name}`);
      for (const grant of grants) await query(`GRANT ${grant} TO ${name}`);
    });
    const url = here.address.replace(/\w+@/, `${user}@`);
    const pool = isPostgres ? new pg.Pool({ connectionString: url }) : createPool(url);
    onTestFinished(() => pool.end());
    const database = pool instanceof pg.Pool ? postgresDatabase(pool) : mysqlDatabase(pool);
    const store = new TransactionTable(database);
    const [fence, outbox, inbox] = [new BranchFence(database), new Outbox(database), new Inbox(database)];
    const create = () => Promise.all([store.createTables(), ...[fence, outbox, inbox].map((one) => one.createTable())]);
    return { database, store, fence, outbox, inbox, create };
  }

  it('creates and uses the tables with only the privileges that the guide lists', async () => {
    await (
      await logIn('migrator', isPostgres ? 'CREATE ON SCHEMA public' : 'CREATE, ALTER, SELECT ON test.*')
    ).create();
    const grant = `SELECT, INSERT, UPDATE, DELETE ON ${isPostgres ? 'ALL TABLES IN SCHEMA public' : 'test.*'}`;
    const { database, store, fence, outbox, inbox, create } = await logIn('service', grant);
    await create();
    const tell = (query: Query) => outbox.add(query, { key: 'a', body: 1 });
    const kind = saga('tell', async (step) => {
      await step('fenced', inDatabase(fence, { run: tell }));
      await step('held', new HeldBranches(database, { store }).branch(tell));
    });
    await using coordinator = openCoordinator({ store });
    coordinator.work([kind]);
    await coordinator.run(kind, 't1');
    let handled = 0;
    await using relay = outbox.relay(({ id }) => inbox.run({ consumer: 'c', id }, () => void handled++));
    await relay.idle();
    await Promise.all([fence.clean(0), inbox.clean(0)]);
    expect(handled).toBe(2);
  });

  it("needs no privilege on the formats table, even in a user's transaction", async () => {
    await using owner = sqlJobs({ database: here.database });
    await owner.createTables();
    const grants = tablesOf(owner.schema).map((table) => `SELECT, INSERT, UPDATE, DELETE ON ${table}`);
    const { database } = await logIn('narrow', ...grants);
    await using jobs = sqlJobs({ database });
    await database.transaction((query) => jobs.queue('mail').add(1, { query }));
    expect(await jobs.queue('mail').counts()).toMatchObject({ waiting: 1 });
  });
});
