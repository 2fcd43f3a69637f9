// A SQLite file with jobs, streams, aggregates, projections, shared limits and the recipes of `sqlStore`.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { gunzipSync, gzipSync } from 'node:zlib';
import { sqliteDatabase } from 'quorate/sql';
import { storedIn } from './support/engine.js';
import { SQL_SUBJECTS } from './support/sql.js';
import { temporary } from './support/tools.js';

export function startSqlite() {
  const live = temporary();
  const copy = join(live, 'copy.db');
  return {
    url: `sqlite:${join(live, 'empty.db')}`,
    database: sqliteDatabase(new DatabaseSync(join(live, 'empty.db'))),
    async dump(folder) {
      await this.database.connection((query) => query('VACUUM INTO ?', [copy]));
      writeFileSync(join(folder, 'services.sqlite.gz'), gzipSync(readFileSync(copy))); // most pages are nearly empty
    },
    load(folder) {
      writeFileSync(copy, gunzipSync(readFileSync(join(folder, 'services.sqlite.gz'))));
      this.url = `sqlite:${copy}`;
      this.database = sqliteDatabase(new DatabaseSync(copy));
    },
  };
}

export const { make, check } = storedIn(startSqlite, SQL_SUBJECTS);
