// A private PostgreSQL server, whose contents are kept as a dump.
import { execFileSync } from 'node:child_process';
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { startServer } from '../../../lib/servers.mjs';

export async function startPostgres() {
  const { url, program } = await startServer('postgres');
  const run = async (sql) => {
    const client = new pg.Client(url);
    await client.connect();
    return client.query(sql).finally(() => client.end());
  };
  return {
    url,
    run,
    load: (folder) => run(readFileSync(join(folder, 'dump.sql'), 'utf8')),
    dump(folder) {
      const args = ['--inserts', '--no-owner', '--no-privileges', url];
      const sql = execFileSync(join(realpathSync(program), '../pg_dump'), args, { encoding: 'utf8' });
      // Strips the lines that only psql or this server version understands.
      const portable = sql.replace(/^(\\|--|SET transaction_timeout).*\n/gm, '').replace(/\n{3,}/g, '\n\n');
      writeFileSync(join(folder, 'dump.sql'), portable);
    },
  };
}

/** As `startPostgres`, for an app that names no schema. 1.1.0 finds an app in the schema `quorate` only by name. */
export async function startPostgresForApp() {
  const server = await startPostgres();
  const engine = {
    ...server,
    async load(folder) {
      await server.load(folder);
      const { rowCount } = await server.run("SELECT 1 WHERE to_regclass('quorate.quorate_jobs_jobs') IS NOT NULL");
      if (rowCount > 0) engine.url = `${server.url}?schema=quorate`;
    },
  };
  return engine;
}
