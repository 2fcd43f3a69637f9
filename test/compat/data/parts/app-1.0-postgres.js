// A PostgreSQL dump of an app with the stored fields that 1.0.0 added.
import { shiftSqlIds, STORED_IN_SQL } from './support/app-1.0/ids.js';
import { newFieldsIn } from './support/app-1.0/index.js';
import { startPostgresForApp } from './support/postgres.js';

export const { make, check } = newFieldsIn(startPostgresForApp, {
  stored: STORED_IN_SQL,
  shiftIds: ({ run }, ms) => shiftSqlIds((sql) => run(`SET search_path = public, quorate; ${sql}`), ms),
});
