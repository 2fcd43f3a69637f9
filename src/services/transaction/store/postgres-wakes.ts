/**
 * Carries wakes between coordinators over PostgreSQL's LISTEN/NOTIFY. A wake is a notification that a transaction has
 * changed or ended, so that a coordinator need not wait for its next poll.
 */
import type { Database } from '../../../engines/sql/database.ts';
import { listenerOf, type Listen } from '../../../engines/sql/listen.ts';
import { poolOf, poolStateOf } from '../../../engines/sql/pools.ts';
import { WakeNotifier } from '../../../engines/sql/wake-notifier.ts';
import type { TransactionStore } from './store.ts';
import { setWakeChannel, type WakeChannel } from './wakes.ts';

/** Sends a store's wakes through LISTEN/NOTIFY, if the database and its driver support that. */
export function wakeByNotify(store: TransactionStore, database: Database, table: string, appListen?: Listen): void {
  if (database.dialect !== 'postgres') return;
  const pool = poolOf(database);
  const listen = appListen ?? listenerOf(pool, database.clock);
  if (listen === undefined) return;
  const notifier = (poolStateOf(pool).sagaNotifier ??= new WakeNotifier({ database, listen }, 'quorate_sagas'));
  setWakeChannel(store, tableChannel(notifier, table));
}

/**
 * Creates the channel for one table. Tables share a notifier, so each message has the form `TABLE.SCHEMA.WAKE`. An
 * unqualified table name has an empty schema, which matches every schema.
 */
function tableChannel(notifier: WakeNotifier, table: string): WakeChannel {
  const [name, schema = ''] = table.replaceAll('"', '').toLowerCase().split('.').reverse();
  return {
    announce: (wake) => notifier.announce([name, schema, wake].join('.')),
    flush: () => notifier.flush(),
    watchAll: (listener) =>
      notifier.watchAll((message) => {
        if (message === undefined) return listener();
        const [toName, toSchema, ...wake] = message.split('.');
        if (toName === name && (toSchema === schema || toSchema === '' || schema === '')) listener(wake.join('.'));
      }),
  };
}
