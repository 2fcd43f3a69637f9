import { expect, it, vi } from 'vitest';
import { sqlStore, type SqlStore } from '../../../../src/entries/coordination/sql.ts';
import { onSqlite } from '../../transaction/databases.ts';

const calls = {
  read: (store: SqlStore) => store.get('a'),
  write: (store: SqlStore) => store.put('b', '1'),
  session: (store: SqlStore) => store.openSession(),
};

onSqlite('a store whose database has lost a write', (here) => {
  it.each(Object.entries(calls))('reports `went-back` once, on its next %s call', async (prefix, call) => {
    const { database } = here;
    const onError = vi.fn();
    await using store = sqlStore({ database, prefix, onError });
    const kept = await store.put('a', '1');
    // The rejected write's revision is rolled back.
    await expect(store.put('a', '2', { ifRevision: 0n })).rejects.toThrow();
    await Promise.all([store.put('a', '3'), store.get('a'), store.put('a', '4')]);
    expect(onError).not.toHaveBeenCalled();
    await database.connection((query) => query(`UPDATE ${prefix}_head SET revision = ${kept}`));
    await call(store);
    await call(store);
    expect(onError.mock.calls).toMatchObject([[{ code: 'went-back' }]]);
  });
});
