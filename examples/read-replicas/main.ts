/**
 * Starts a PostgreSQL primary with two replicas, and reads each row just after writing it: without tokens, with them, while a replica
 * lags, and after a failover. `scenes.ts` uses the router.
 */
import { Command } from 'commander';
import { parseArguments, strict } from '../helpers/command-line.ts';
import { UsageError } from '../helpers/errors.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { findPostgres, Servers } from './postgres.ts';
import { runScenes, type Scene } from './scenes.ts';

interface Options {
  readonly reads: string;
  readonly bin?: string;
  readonly json?: true;
}

const command = strict(new Command('read-replicas'))
  .description('Reads own writes from real replicas of PostgreSQL, which it starts and removes.')
  .option('--reads <count>', 'writes and reads in each scene', '100')
  .option('--bin <folder>', 'where initdb, pg_basebackup and postgres are')
  .option('--json', 'print one JSON object for each scene');

function formatScene({ scene, reads, stale, by }: Scene): string {
  const servers = Object.entries(by).map(([name, count]) => `${name}: ${count}`);
  return `  ${scene.padEnd(18)} ${String(stale).padStart(4)} of ${reads} reads were stale (${servers.sort().join(', ')})`;
}

async function run(servers: Servers, reads: number, isJson: boolean): Promise<number> {
  const log = (text: string): void => console.error(text);
  log('Starting the primary a, and its replicas b and c.');
  const a = await servers.start('a');
  await a.pool.query('CREATE TABLE posts (id integer PRIMARY KEY)');
  const [b, c] = [await servers.start('b', a), await servers.start('c', a)];
  const scenes: Scene[] = [];
  const isLossReported = await runScenes({ a, b, c }, reads, log, (scene) => {
    scenes.push(scene);
    console.log(isJson ? JSON.stringify(scene) : formatScene(scene));
  });
  const passed = isLossReported && scenes.slice(1).every(({ stale }) => stale === 0);
  log(passed ? 'No read with a token was stale.' : 'A read with a token was stale, or a lost write was not reported.');
  return passed ? 0 : 1;
}

await runProgram(async () => {
  const { reads, bin, json } = parseArguments(command, process.argv.slice(2)).opts<Options>();
  if (!/^[1-9]\d{0,4}$/.test(reads))
    throw new UsageError(`--reads is "${reads}"; it must be a whole number from 1 to 99999`);
  await using servers = new Servers(findPostgres(bin));
  return await Promise.race([run(servers, Number(reads), json === true), interrupted]);
});
