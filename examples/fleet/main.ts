/**
 * Fifty processes form a gossip group without a central server. A grid shows each member's view of the others while
 * some are killed, paused or partitioned.
 */
import { interrupted, runProgram } from '../helpers/program.ts';
import { Display } from './display.ts';
import { Fleet } from './fleet.ts';
import { KEYS, readKeys } from './keys.ts';
import { parseOptions } from './options.ts';
import { Script } from './script.ts';

/** Runs the example and returns the exit code. */
async function main(): Promise<number> {
  const options = parseOptions(process.argv.slice(2));
  const { processes, kill, pause, cut, json } = options;
  await using fleet = new Fleet(processes);
  const isInteractive = kill + pause === 0 && !cut && !json && process.stdin.isTTY && process.stdout.isTTY;
  const display = new Display(fleet.ships, json, isInteractive ? KEYS : '');
  const script = new Script(fleet, (step) => display.tell(step));
  const run = async (): Promise<void> => {
    display.say(`${processes} processes start`);
    const scriptDone = fleet.start().then(() => script.play(options));
    await (isInteractive ? readKeys(script, scriptDone) : scriptDone);
  };
  try {
    await Promise.race([run(), interrupted]);
  } finally {
    display.stop();
  }
  const missed = script.steps.filter(({ ms }) => ms === null).length;
  const noticed = script.steps.length - missed;
  if (json) process.stdout.write(`${JSON.stringify({ event: 'summary', processes, noticed, missed })}\n`);
  else
    process.stdout.write(
      `${processes} processes: the group noticed ${noticed} of ${script.steps.length} changes in time\n`,
    );
  return missed === 0 ? 0 : 1;
}

await runProgram(main);
