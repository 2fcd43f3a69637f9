import { expect, it } from 'vitest';
import { Database, Inbox, TransactionTable, type Query } from '../../../src/entries/transaction.ts';
import { onEachServer } from './databases.ts';

/** The daylight saving transitions of `Test/Berlin` (2:00 to 3:00, and 3:00 to 2:00), as Unix seconds. */
const [FORWARD, BACK] = [1_711_846_800, 1_729_990_800];

/** Statements that define the zone, since MariaDB has no named time zones until they are loaded. */
const ZONE = [
  "INSERT INTO mysql.time_zone VALUES (1, 'N')",
  "INSERT INTO mysql.time_zone_name VALUES ('Test/Berlin', 1)",
  "INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 7200, 1, 'CEST'), (1, 1, 3600, 0, 'CET')",
  `INSERT INTO mysql.time_zone_transition VALUES (1, 0, 1), (1, ${FORWARD}, 0), (1, ${BACK}, 1)`,
];

onEachServer('time zones', (here) => {
  it('`clean` keeps new rows, whatever the time zone of the connection that wrote them', async () => {
    const inbox = new Inbox(here.database);
    await inbox.createTable();
    const setZone = here.dialect === 'postgres' ? "SET TIME ZONE 'Etc/GMT+8'" : "SET time_zone = '-08:00'";
    await here.database.connection(async (query, discard) => {
      discard();
      await query(setZone);
      await inbox.enter(query, { consumer: 'stock', id: 'order-7' });
    });
    expect(await inbox.clean(3_600_000)).toBe(0);
    expect(await inbox.clean(0)).toBe(1);
  });

  // PostgreSQL calculates in UTC.
  it.runIf(here.dialect === 'mysql')('row ages stay correct across daylight saving transitions', async () => {
    await here.database.connection(async (query: Query, discard) => {
      discard();
      for (const text of [...ZONE, "SET time_zone = 'Test/Berlin'"]) await query(text);
      const there = new Database({ dialect: 'mysql', connect: () => ({ query, release: () => {} }) });
      const [store, inbox] = [new TransactionTable(there), new Inbox(there, { table: 'local_inbox' })];
      await store.createTables();
      await inbox.createTable();
      for (const change of [FORWARD, BACK]) {
        const id = String(change);
        await query(`SET timestamp = ${change - 600}`);
        await store.create({ id, name: 'transfer', input: '', dueInMs: 0 });
        await query(`SET timestamp = ${change + 600}`);
        expect((await store.get(id))!.ageMs).toBe(1_200_000);
        await inbox.run({ consumer: 'stock', id }, () => null);
        await query(`SET timestamp = ${change + 1200}`);
        expect(await inbox.clean(1_800_000)).toBe(change === FORWARD ? 0 : 1); // the row from half a year earlier
      }
    });
  });
});
