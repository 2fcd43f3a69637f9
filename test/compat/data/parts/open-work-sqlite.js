// The SQLite file of an app with unfinished work.
import { startSqlite } from './services-sqlite.js';
import { openWorkIn } from './support/open-work/index.js';

export const { make, check } = openWorkIn(startSqlite, { recordsAhead: 1100 });
