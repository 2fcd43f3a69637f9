// A PostgreSQL dump of an app with the stored fields that 1.1.0 added.
import { startPostgresForApp } from './support/postgres.js';
import { newFieldsIn } from './support/app-1.1/index.js';

export const { make, check } = newFieldsIn(startPostgresForApp);
