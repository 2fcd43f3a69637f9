import { Command, InvalidArgumentError } from 'commander';
import { parseArguments, strict } from '../helpers/command-line.ts';
import { UsageError } from '../helpers/errors.ts';

/** The command-line options. */
export interface Options {
  readonly processes: number;
  /** The number of processes to kill; `pause` is the number to pause. */
  readonly kill: number;
  readonly pause: number;
  /** Whether to partition the network and then heal it. */
  readonly cut: boolean;
  /** Whether to print JSON lines. */
  readonly json: boolean;
}

/**
 * Parses the command-line arguments. `--help` prints the usage and exits.
 *
 * @throws UsageError
 */
export function parseOptions(args: readonly string[]): Options {
  const program = strict(new Command('node examples/fleet/main.ts'))
    .description(
      'Starts fifty processes that form a group, and draws who thinks what of whom while some are killed or cut off.',
    )
    .option('--processes <n>', 'how many, 4 to 200', from(4, 200), 50)
    .option('--kill <n>', 'kill so many', from(0, 200), 0)
    .option('--pause <n>', 'have so many stand still for 20 s', from(0, 200), 0)
    .option('--cut', 'cut the network in two halves, and join it again', false)
    .option('--json', 'one JSON object a line', false)
    .addHelpText('after', '\nWithout --kill, --pause and --cut, and in a terminal, keys do it.')
    .addHelpText('after', 'Exit codes: 0 the group noticed everything, 1 it did not, 2 the call is wrong.');
  const options = parseArguments(program, args).opts<Options>();
  const { processes, kill, pause } = options;
  if (kill + 2 > processes || kill + pause + 2 > processes) {
    throw new UsageError(`--processes ${processes} must be at least 2 more than --kill and --pause together`);
  }
  return options;
}

function from(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  };
}
