import type { Database } from '../../../../src/entries/transaction.ts';
import { MessageTable } from '../../../../src/services/transaction/messages/message-table.ts';

/** A table of messages whose lease table is named `leases`. */
export function leasedTable(database: Database) {
  return { database, leases: 'leases', run: new MessageTable(database, 'messages', 'keys').run };
}
