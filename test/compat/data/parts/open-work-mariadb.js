// A MariaDB dump of an app with unfinished work.
import { startMariadb } from './services-mariadb.js';
import { openWorkIn } from './support/open-work/index.js';

export const { make, check } = openWorkIn(startMariadb);
