// The SQLite file of an app with the stored fields that 1.1.0 added.
import { startSqlite } from './services-sqlite.js';
import { newFieldsIn } from './support/app-1.1/index.js';

export const { make, check } = newFieldsIn(startSqlite);
