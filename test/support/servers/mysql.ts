import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { createEmptyDatabase } from './empty-database.ts';
import { findProgram } from './installed.ts';
import { asRoot, createTestDatabase, directoryArgs } from './mariadb.ts';
import { startServer, type EngineServer } from './server.ts';

const SMALL = [
  ...['--innodb-redo-log-capacity=8M', '--innodb-buffer-pool-size=32M', '--innodb-flush-method=nosync'],
  ...['--innodb-doublewrite=OFF', '--sync-binlog=0', '--performance-schema=OFF'],
];

async function initialize(folder: string): Promise<void> {
  const args = ['--no-defaults', '--initialize-insecure', `--datadir=${folder}`, ...asRoot, ...SMALL];
  await promisify(execFile)(findProgram('mysqld')!, args);
}

/**
 * Starts MySQL for tests, with a `test` database and a passwordless `root` user.
 *
 * @param isDurable - whether to keep InnoDB's defaults, so that commits wait for the disk
 * @param extraArgs - extra server arguments
 */
export async function startMysql(
  isDurable = false,
  extraArgs: readonly string[] = [],
): Promise<EngineServer & { readonly port: number }> {
  const [port] = (await freePorts(1)) as [number];
  const server = await startServer({
    command: findProgram('mysqld')!,
    args: (folder) => [
      ...['--no-defaults', ...directoryArgs(`${folder}/data`, folder), `--socket=${folder}/socket`, '--mysqlx=OFF'],
      ...[`--port=${port}`, '--bind-address=127.0.0.1', ...asRoot, ...(isDurable ? [] : SMALL)],
      ...extraArgs,
    ],
    stopSignal: 'SIGKILL', // a graceful shutdown takes seconds
    async prepare(folder) {
      await createEmptyDatabase('mysqld', initialize, join(folder, 'data'));
      await rm(join(folder, 'data/auto.cnf'), { force: true }); // holds the server UUID, which must be unique
    },
    isReady: () => createTestDatabase(port),
  });
  return Object.assign(server, { port });
}
