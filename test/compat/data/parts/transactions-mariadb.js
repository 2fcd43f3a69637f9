// MariaDB dumps: the tables of transactions and messaging, and prepared XA branches.
import { onOneServer } from './support/mysql.js';
import { tablesIn } from './support/tables.js';
import { mysqlXaIn } from './support/xa-mysql.js';

export const { make, check } = onOneServer('mariadb', { tables: tablesIn, xa: mysqlXaIn });
