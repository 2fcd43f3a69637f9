import { execFile } from 'node:child_process';
import { appendFile, chown } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import postgres from 'postgres';
import { freePorts } from '../process/free-ports.js';
import { findProgram } from './installed.js';
import { startServer, type EngineServer } from './server.js';

const run = promisify(execFile);

/** The ids of Debian's user `postgres`: the server refuses to run as root. */
async function user(): Promise<{ readonly uid?: number; readonly gid?: number }> {
  if (process.getuid?.() !== 0) return {};
  const idOf = async (flag: string): Promise<number> => Number((await run('id', [flag, 'postgres'])).stdout);
  return { uid: await idOf('-u'), gid: await idOf('-g') };
}

/**
 * Starts PostgreSQL for tests, with a database and a user called `postgres`.
 *
 * @param isDurable - whether a commit waits for the disk, as it does for users
 */
export async function startPostgres(isDurable = false): Promise<EngineServer & { readonly port: number }> {
  const [port] = (await freePorts(1)) as [number];
  const as = await user();
  const fsync = `fsync=${isDurable ? 'on' : 'off'}`;
  const server = await startServer({
    command: findProgram('postgres')!,
    args: (folder) => ['-D', `${folder}/data`, '-p', `${port}`, '-h', '127.0.0.1', '-k', folder, '-c', fsync],
    options: as,
    stopSignal: 'SIGINT', // ends connections, too
    killSignal: 'SIGQUIT', // as a crash, but with the processes of all connections
    async prepare(folder) {
      if (as.uid !== undefined) await chown(folder, as.uid, as.gid!);
      const args = ['-D', `${folder}/data`, '-U', 'postgres', '-A', 'trust', '-E', 'UTF8', '--locale=C', '--no-sync'];
      await run(findProgram('initdb')!, args, { ...as, cwd: folder });
      await appendFile(join(folder, 'data/postgresql.conf'), 'max_prepared_transactions = 64\n');
    },
    async isReady() {
      const sql = postgres({ host: '127.0.0.1', port, user: 'postgres', max: 1 });
      try {
        return (await sql`select 1`).length === 1;
      } finally {
        await sql.end({ timeout: 0 });
      }
    },
  });
  return Object.assign(server, { port });
}
