import { expect, it } from 'vitest';
import { BranchFence, Outbox, TransactionTable, type Database } from '../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../../services/transaction/databases.ts';
import { intercept } from '../../services/transaction/intercept.ts';

export function creationCases(here: DatabaseFixture): void {
  const createAll = async (database: Database, prefix: string): Promise<void> => {
    await new BranchFence(database, { table: `${prefix}_Fence` }).createTable();
    await new Outbox(database, { table: `${prefix}_outbox`, traces: true }).createTable();
    await new TransactionTable(database, { table: `${prefix}_sagas` }).createTables();
  };

  it('creates tables from four clients concurrently, even when a column must be added', async () => {
    await new Outbox(here.database, { table: 'race_outbox' }).createTable();
    await Promise.all([1, 2, 3, 4].map(() => createAll(here.open(), 'race')));
    expect(await here.database.connection((query) => query('SELECT traceparent FROM race_outbox'))).toEqual([]);
  });

  it('runs no DDL when the tables already exist', async () => {
    await createAll(here.database, 'again');
    const verbs = new Set<string>();
    await createAll(
      intercept(here.database, (text, run) => (verbs.add(text.split(' ')[0]!), run())),
      'again',
    );
    verbs.delete('COMMIT');
    expect([...verbs]).toEqual(['SELECT']);
  });

  // PostgreSQL only: MySQL declares the index in CREATE TABLE, and SQLite has a single writer.
  it.runIf(here.dialect === 'postgres')(
    'does not wait for an open transaction, even if an index is missing',
    async () => {
      const fence = new BranchFence(here.database, { table: 'busy' });
      const indexes = () => here.database.connection((query) => query("SELECT to_regclass('busy_created') AS name"));
      await here.database.connection((query) => query(fence.schema[0]!));
      await fence.run({ transaction: 't1', branch: 'a', operation: 'run' }, () => fence.createTable());
      expect(await indexes()).toEqual([{ name: null }]);
      await fence.createTable();
      expect(await indexes()).toEqual([{ name: 'busy_created' }]);
    },
  );
}
