// A PostgreSQL dump of a killed coordinator, with the names, rows and advisory locks of its prepared transactions.
import pg from 'pg';
import { postgresDatabase } from 'quorate/sql';
import { startPostgres } from './support/postgres.js';
import { xaIn } from './support/xa.js';

const PREPARED = `
  SELECT quote_literal(gid) AS id, ARRAY(
    SELECT format('SELECT pg_advisory_xact_lock(%L::bigint)', held.classid::bigint << 32 | held.objid::bigint)
    FROM pg_locks own JOIN pg_locks held USING (virtualtransaction)
    WHERE own.transactionid = transaction AND held.locktype = 'advisory' AND held.pid IS NULL
  ) AS locks
  FROM pg_prepared_xacts ORDER BY prepared`;

async function start() {
  const { url, run, dump, load } = await startPostgres();
  return {
    dump,
    load,
    database: postgresDatabase(new pg.Pool({ connectionString: url })),
    maxIdLength: 126,
    listPrepared: async () => (await run(PREPARED)).rows,
    commit: (id) => run(`COMMIT PREPARED ${id}`),
    async insertsOf(table) {
      const { rows } = await run(`SELECT quote_literal(stored) AS literal FROM ${table} stored`);
      return rows.map(({ literal }) => `INSERT INTO ${table} SELECT (${literal}::${table}).*`);
    },
    async prepare(transactions) {
      for (const { id, statements } of transactions)
        await run(['BEGIN', ...statements, `PREPARE TRANSACTION ${id}`].join(';'));
    },
  };
}

export const { make, check } = xaIn(start, /quorate:~/);
