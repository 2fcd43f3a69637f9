// A PostgreSQL dump of an app.
import { startPostgresForApp } from './support/postgres.js';
import { appIn } from './support/app.js';

export const { make, check } = appIn(startPostgresForApp);
