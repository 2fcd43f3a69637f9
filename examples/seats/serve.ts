/**
 * Starts three members and serves a page with a seat map. Type commands to kill the leader or to change the release.
 */
import { createInterface } from 'node:readline';
import { Command } from 'commander';
import { parseArguments, strict } from '../helpers/command-line.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { Cluster, describeStep, type Id } from './cluster.ts';
import { openSite } from './site.ts';

const COMMANDS = `Type a command:
  kill      kill the leader
  start     start the killed member again
  release   restart each member with release 2: two seats for each user at most
  rollback  restart each member with release 1
  quit      stop all members and delete their data`;

const program = new Command('node examples/seats/serve.ts')
  .description('Starts three members, and serves a page on which you book seats.')
  .addHelpText('after', `\n${COMMANDS}`);

async function main(): Promise<number> {
  parseArguments(strict(program), process.argv.slice(2));
  await using cluster = await Cluster.open();
  await using site = await openSite(cluster.webSockets);
  await Promise.race([cluster.startAll(site.origin), interrupted]);
  console.log(`Open these in two windows:\n  ${site.origin}/?user=Ann\n  ${site.origin}/?user=Bob\n\n${COMMANDS}`);
  await Promise.race([runCommands(cluster), interrupted]);
  return 0;
}

/** Runs typed commands until `quit` or the end of input. */
async function runCommands(cluster: Cluster): Promise<void> {
  let killed: Id | undefined;
  for await (const line of createInterface({ input: process.stdin })) {
    const command = line.trim();
    if (command === 'quit') return;
    if (!['kill', 'start', 'release', 'rollback'].includes(command)) {
      console.log(COMMANDS);
    } else if (command === 'start') {
      if (killed !== undefined) await cluster.start(killed);
      killed = undefined;
      console.log('All members run.');
    } else if (killed !== undefined) {
      console.log(`${killed} is down, and the cluster needs the other two. Type start first.`);
    } else if (command === 'kill') {
      killed = await cluster.killLeader();
      console.log(killed === undefined ? 'No member leads now. Try again.' : `Killed the leader, ${killed}.`);
    } else {
      for await (const step of cluster.roll(command === 'release' ? 2 : 1)) console.log(describeStep(step));
    }
  }
}

await runProgram(main);
