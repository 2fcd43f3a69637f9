import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { createEmptyDatabase } from './empty-database.ts';
import { findProgram } from './installed.ts';
import { startServer, type EngineServer } from './server.ts';

const run = promisify(execFile);

const SMALL = ['--innodb-log-file-size=4M', '--innodb-buffer-pool-size=32M', '--innodb-flush-method=nosync'];

export const asRoot = process.getuid?.() === 0 ? ['--user=root'] : [];

/**
 * Each server needs its own `tmpdir`: at startup it deletes all temporary tables there, which can crash another server.
 */
export const directoryArgs = (data: string, temporary: string): string[] => [
  `--datadir=${data}`,
  `--tmpdir=${temporary}`,
];

/** Creates the `test` database. Also serves as the readiness check. */
export async function createTestDatabase(port: number): Promise<boolean> {
  const connection = await createConnection({ host: '127.0.0.1', port, user: 'root' });
  try {
    await connection.query('SET sql_log_bin = 0'); // each server in a replica set creates the database itself
    await connection.query('CREATE DATABASE IF NOT EXISTS test');
    return true;
  } finally {
    connection.destroy();
  }
}

function initialize(folder: string): Promise<unknown> {
  const args = ['--auth-root-authentication-method=normal', '--skip-test-db', ...asRoot, ...SMALL];
  return run(findProgram('mariadb-install-db')!, ['--no-defaults', ...directoryArgs(folder, dirname(folder)), ...args]);
}

/**
 * Starts MariaDB for tests, with a `test` database and a passwordless `root` user.
 *
 * @param isDurable - whether to keep InnoDB's defaults, so that commits wait for the disk
 * @param extraArgs - extra server arguments
 */
export async function startMariadb(
  isDurable = false,
  extraArgs: readonly string[] = [],
): Promise<EngineServer & { readonly port: number }> {
  const [port] = (await freePorts(1)) as [number];
  const server = await startServer({
    command: findProgram('mariadbd')!,
    args: (folder) => [
      ...[
        '--no-defaults',
        ...directoryArgs(`${folder}/data`, folder),
        `--socket=${folder}/socket`,
        `--pid-file=${folder}/pid`,
      ],
      ...[`--port=${port}`, '--bind-address=127.0.0.1', '--skip-name-resolve', ...asRoot, ...(isDurable ? [] : SMALL)],
      ...extraArgs,
    ],
    stopSignal: 'SIGKILL', // its files are removed anyway
    prepare: (folder) => createEmptyDatabase('mariadbd', initialize, join(folder, 'data')),
    isReady: () => createTestDatabase(port),
  });
  return Object.assign(server, { port });
}
