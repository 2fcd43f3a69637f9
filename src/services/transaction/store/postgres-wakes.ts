import type { Database } from '../../../io/sql/database.js';
import { listenerOf, type Listen } from '../../../io/sql/listen.js';
import { poolOf } from '../../../io/sql/pools.js';
import { WakeNotifier } from '../../../io/sql/wake-notifier.js';
import type { TransactionStore } from './store.js';
import { wakeChannels } from './wakes.js';

/** Sends a store's wakes through LISTEN/NOTIFY, if the database and its driver support that. */
export function wakeByNotify(store: TransactionStore, database: Database, table: string, appListen?: Listen): void {
  if (database.dialect !== 'postgres') return;
  const listen = appListen ?? listenerOf(poolOf(database));
  // The channel omits the schema, which one process may name while another finds it on its search path.
  if (listen !== undefined) wakeChannels.set(store, new WakeNotifier({ database, listen }, table.split('.').at(-1)!));
}
