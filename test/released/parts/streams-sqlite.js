// A file of SQLite with the tables of streams.
import { join } from 'node:path';
import Sqlite from 'libsql';
import { sqlStreams } from 'quorate/stream/sql';
import { sqliteDatabase } from 'quorate/sql';
import { checkStreams, makeStreams } from './support/streams.js';
import { temporary } from './support/tools.js';

export async function make(folder) {
  const database = sqliteDatabase(new Sqlite(join(temporary(), 'live.db')));
  const expected = await makeStreams(sqlStreams({ database }));
  await database.connection((query) => query('VACUUM INTO ?', [join(folder, 'streams.sqlite')]));
  return expected;
}

export const check = (folder, expected) =>
  checkStreams(sqlStreams({ database: sqliteDatabase(new Sqlite(join(folder, 'streams.sqlite'))) }), expected);
