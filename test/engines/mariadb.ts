import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { freePorts } from '../process/free-ports.js';
import { findProgram } from './installed.js';
import { startServer, type EngineServer } from './server.js';

const run = promisify(execFile);

/** An empty database takes seconds to make: it is made once, and copied for each server. */
const CACHE = fileURLToPath(new URL('../../node_modules/.cache/quorate', import.meta.url));

const SMALL = ['--innodb-log-file-size=4M', '--innodb-buffer-pool-size=32M', '--innodb-flush-method=nosync'];

const asRoot = process.getuid?.() === 0 ? ['--user=root'] : [];

/** A server that starts deletes all temporary tables in its `tmpdir`. In a shared one that can crash another server. */
const filesIn = (data: string, temporary: string): string[] => [`--datadir=${data}`, `--tmpdir=${temporary}`];

async function emptyDatabase(): Promise<string> {
  const { stdout } = await run(findProgram('mariadbd')!, ['--version']);
  const folder = join(CACHE, `mariadb-${/\d+\.\d+\.\d+/.exec(stdout)![0]}`);
  if (existsSync(folder)) return folder;
  await mkdir(CACHE, { recursive: true });
  const fresh = await mkdtemp(join(CACHE, 'new-'));
  const how = ['--auth-root-authentication-method=normal', '--skip-test-db', ...asRoot, ...SMALL];
  await run(findProgram('mariadb-install-db')!, ['--no-defaults', ...filesIn(fresh, fresh), ...how]);
  // Another worker may have been faster.
  await rename(fresh, folder).catch(() => rm(fresh, { recursive: true }));
  return folder;
}

/**
 * Starts MariaDB for tests, with a database called `test` and the user `root` without a password.
 *
 * @param isDurable - with the default settings of InnoDB, by which a commit waits for the disk
 */
export async function startMariadb(isDurable = false): Promise<EngineServer & { readonly port: number }> {
  const [port] = (await freePorts(1)) as [number];
  const server = await startServer({
    command: findProgram('mariadbd')!,
    args: (folder) => [
      ...[
        '--no-defaults',
        ...filesIn(`${folder}/data`, folder),
        `--socket=${folder}/socket`,
        `--pid-file=${folder}/pid`,
      ],
      ...[`--port=${port}`, '--bind-address=127.0.0.1', '--skip-name-resolve', ...asRoot, ...(isDurable ? [] : SMALL)],
    ],
    async prepare(folder) {
      await cp(await emptyDatabase(), join(folder, 'data'), { recursive: true });
    },
    async isReady() {
      const connection = await createConnection({ host: '127.0.0.1', port, user: 'root' });
      try {
        await connection.query('CREATE DATABASE IF NOT EXISTS test');
        return true;
      } finally {
        connection.destroy();
      }
    },
  });
  return Object.assign(server, { port });
}
