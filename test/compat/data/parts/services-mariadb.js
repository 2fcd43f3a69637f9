// A MariaDB dump with jobs, streams, aggregates, projections, shared limits and the recipes of `sqlStore`.
import { startServer } from '../../lib/servers.mjs';
import { openDatabase } from './support/mysql.js';
import { servicesIn } from './support/sql.js';

export const startMariadb = async () => openDatabase((await startServer('mariadb')).url);

export const { make, check } = servicesIn(startMariadb);
