import { expect, it, vi } from 'vitest';
import { TransactionTable } from '../../../../src/entries/transaction.ts';
import { onSqlite } from '../databases.ts';
import { smallPool } from '../xa/small-pool.ts';

onSqlite('a TransactionTable with separate pools', (fixture) => {
  it.each<[string, string, (table: TransactionTable) => Promise<unknown>]>([
    ['renew', 'renewals', (table) => table.renew('owner', ['a'], 1000)],
    ['create', 'calls', (table) => table.create({ id: 'a', name: 'order', input: '', dueInMs: 0 })],
    ['updateUnforced', 'calls', (table) => table.updateUnforced('a', 1, { dueInMs: 0 })],
  ])('runs `%s` only on the `%s` connection pool', async (_, expected, call) => {
    await new TransactionTable(fixture.database).createTables();
    const used = new Set<string>();
    const pool = (name: string) => {
      const database = fixture.open();
      vi.spyOn(database, 'connection').mockImplementation((...args) => {
        used.add(name);
        return fixture.database.connection(...args);
      });
      return smallPool(database, 1);
    };
    await call(new TransactionTable(pool('application'), {}, { calls: pool('calls'), renewals: pool('renewals') }));
    expect([...used]).toEqual([expected]);
  });
});
