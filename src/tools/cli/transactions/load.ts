import { openPool, type OpenedDatabase, type PoolSettings } from '../../../services/app/node/databases.js';
import { wrong } from '../shell.js';

export const FOR_ONE_COMMAND: PoolSettings = {
  source: { name: '--database', error: wrong },
  maxConnections: 1,
  creates: false,
};

/** Opens a database for one command. @throws UsageError; QuorateError with code `missing-package` */
export function openDatabase(address: string): Promise<OpenedDatabase> {
  return openPool(address, FOR_ONE_COMMAND);
}
