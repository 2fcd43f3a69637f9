// A MariaDB dump of an app.
import { startMariadb } from './services-mariadb.js';
import { appIn } from './support/app.js';

export const { make, check } = appIn(startMariadb);
