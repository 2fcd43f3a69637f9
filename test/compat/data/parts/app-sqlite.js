// The SQLite file of an app.
import { startSqlite } from './services-sqlite.js';
import { appIn } from './support/app.js';

export const { make, check } = appIn(startSqlite);
