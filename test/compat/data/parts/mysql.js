// MySQL dumps: the services, the tables of transactions and messaging, an app, and prepared XA branches.
import { appIn } from './support/app.js';
import { onOneServer } from './support/mysql.js';
import { servicesIn } from './support/sql.js';
import { tablesIn } from './support/tables.js';
import { mysqlXaIn } from './support/xa-mysql.js';

export const { make, check } = onOneServer('mysql', {
  services: servicesIn,
  tables: tablesIn,
  app: appIn,
  xa: mysqlXaIn,
});
