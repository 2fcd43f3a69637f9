// A PostgreSQL dump with jobs, streams, aggregates, projections and shared limits. `postgres.js` covers the store.
import pg from 'pg';
import { postgresDatabase } from 'quorate/sql';
import { storedIn } from './support/engine.js';
import { startPostgres } from './support/postgres.js';
import { SQL_SUBJECTS } from './support/sql.js';

async function start() {
  const server = await startPostgres();
  return { ...server, database: postgresDatabase(new pg.Pool({ connectionString: server.url })) };
}

const { store: _, ...subjects } = SQL_SUBJECTS;
export const { make, check } = storedIn(start, subjects);
