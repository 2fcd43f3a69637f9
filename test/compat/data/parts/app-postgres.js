// A PostgreSQL dump of an app.
import { startPostgres } from './support/postgres.js';
import { appIn } from './support/app.js';

export const { make, check } = appIn(startPostgres);
