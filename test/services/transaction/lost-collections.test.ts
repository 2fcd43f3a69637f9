import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import { memoryStore, Tasks } from '../../../src/entries/coordination.ts';
import { BranchFence, Outbox, sqliteDatabase } from '../../../src/entries/transaction.ts';

it('a fence, an outbox and tasks refuse a Map or Set whose entries JSON drops', async () => {
  const handle = new DatabaseSync(':memory:');
  onTestFinished(() => void handle.close());
  const database = sqliteDatabase(handle);
  const [fence, outbox] = [new BranchFence(database), new Outbox(database)];
  await Promise.all([fence.createTable(), outbox.createTable()]);
  await using store = memoryStore();
  const writes = [
    (id: string, value: unknown) => fence.run({ transaction: id, branch: 'b', operation: 'try' }, () => value),
    (id: string, value: unknown) => database.transaction((query) => outbox.add(query, { key: id, body: value })),
    (id: string, value: unknown) => new Tasks(store, 'jobs').add(id, value),
  ];
  for (const write of writes) {
    await write('plain', { empty: {} });
    await expect(write('map', { prices: new Map([['pen', 2]]) })).rejects.toMatchObject({ code: 'not-encodable' });
  }
});
