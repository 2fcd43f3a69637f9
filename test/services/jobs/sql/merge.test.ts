import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';
import { openQueue, testMerges } from './merge-cases.ts';

describe('`ifWaiting` with `query` on SQLite', () =>
  testMerges({ database: sqliteDatabase(new DatabaseSync(':memory:')) }));

it('a job that reuses the id of a removed, unmerged job is not merged', async () => {
  const { queue, commit, drain } = await openQueue(sqliteDatabase(new DatabaseSync(':memory:')));
  await commit(1);
  const { id } = await commit(2);
  await queue.remove(id);
  await queue.add(3, { id, key: 'k' });
  expect(await drain()).toEqual([1, 3]);
});

it('a job is not merged after an upsert by release 0.4.0 has overwritten its `ifWaiting` rule', async () => {
  const database = sqliteDatabase(new DatabaseSync(':memory:'));
  const { commit, drain } = await openQueue(database);
  await commit(1);
  await commit(2);
  await database.transaction((query) => query("UPDATE quorate_jobs_jobs SET meta = ''", []));
  expect(await drain()).toEqual([1, 2]);
});
