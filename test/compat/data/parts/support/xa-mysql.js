// Reads and recreates the prepared XA transactions of MariaDB and MySQL.
import { insertsOf } from './mysql.js';
import { pause, until } from './tools.js';
import { xaIn } from './xa.js';

const DETACHED =
  'SELECT trx_id FROM information_schema.innodb_trx WHERE trx_mysql_thread_id = 0 AND trx_rows_modified > 0';

async function withXa(engine) {
  const own = await engine.connect();
  const rowsOf = async (sql) => (await own.query(sql))[0];

  /** MariaDB loses a branch that is ended while its connection is closing. */
  const untilDetached = (count) =>
    until('the prepared transactions have no connection', async () => {
      await pause(150); // InnoDB refreshes this table only if nobody has read it for 100 ms
      return (await rowsOf(DETACHED)).length >= count;
    });

  return {
    ...engine,
    maxIdLength: 64,
    insertsOf: (table) => insertsOf(own, table),
    commit: (id) => own.query(`XA COMMIT ${id}`),
    async listPrepared() {
      const rows = await rowsOf('XA RECOVER');
      await untilDetached(rows.length);
      return rows.map(({ formatID, gtrid_length: length, data }) => {
        const text = data.toString('latin1');
        return { id: own.format('?,?,?', [text.slice(0, length), text.slice(length), Number(formatID)]) };
      });
    },
    async prepare(transactions) {
      for (const { id, statements } of transactions) {
        const connection = await engine.connect();
        await connection.query([`XA START ${id}`, ...statements, `XA END ${id}`, `XA PREPARE ${id}`].join(';'));
        await connection.end();
      }
      await untilDetached(transactions.length);
    },
  };
}

/** @param start - opens an empty database, as `openDatabase` does */
export const mysqlXaIn = (start) => xaIn(() => start().then(withXa), /:%#[\da-f]+ ~/);
