// A MariaDB dump of an app with the stored fields that 1.0.0 added.
import { startMariadb } from './services-mariadb.js';
import { shiftSqlIds, STORED_IN_SQL } from './support/app-1.0/ids.js';
import { newFieldsIn } from './support/app-1.0/index.js';

export const { make, check } = newFieldsIn(startMariadb, {
  stored: STORED_IN_SQL,
  shiftIds: ({ database }, ms) => database.connection((query) => shiftSqlIds(query, ms)),
});
