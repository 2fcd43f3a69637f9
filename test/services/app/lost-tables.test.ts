import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';

it.each(['jobs_jobs', 'stream_records', 'transactions', 'store_head'])(
  'an app warns its log once when the table quorate_%s was dropped',
  async (table) => {
    const [handle, entries] = [new DatabaseSync(':memory:'), [] as unknown[]];
    const restart = async () =>
      (
        await openApp(sqliteDatabase(handle), { log: (_, message, fields) => entries.push({ message, ...fields }) })
      ).close();
    await restart();
    handle.exec(`DROP TABLE quorate_${table}`);
    await restart();
    await restart();
    expect(entries).toMatchObject([{ code: 'missing-table', message: expect.stringContaining(table) as unknown }]);
  },
);
