import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import { memoryStore, Tasks } from '../../../src/entries/coordination.ts';
import { BranchFence, Outbox, sqliteDatabase } from '../../../src/entries/transaction.ts';
import { catchWarnings } from '../../support/warnings.ts';

it('a fence, an outbox and tasks warn of a Map or Set whose entries JSON drops', async () => {
  const warnings = catchWarnings();
  const handle = new DatabaseSync(':memory:');
  onTestFinished(() => void handle.close());
  const database = sqliteDatabase(handle);
  const [fence, outbox] = [new BranchFence(database), new Outbox(database)];
  await Promise.all([fence.createTable(), outbox.createTable()]);
  await using store = memoryStore();
  const storeAll = async (id: string, value: unknown) => {
    await fence.run({ transaction: id, branch: 'b', operation: 'try' }, () => value);
    await database.transaction((query) => outbox.add(query, { key: id, body: value }));
    await new Tasks(store, 'jobs').add(id, value);
  };
  await storeAll('plain', { empty: {} });
  expect(warnings).toEqual([]);
  await storeAll('map', { prices: new Map([['pen', 2]]) });
  expect(warnings.map(({ code }) => code)).toEqual(['not-encodable', 'not-encodable', 'not-encodable']);
});
