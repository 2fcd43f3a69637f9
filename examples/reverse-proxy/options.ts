import { Command, InvalidArgumentError } from 'commander';
import { parseArguments, strict } from '../helpers/command-line.ts';

/** The command-line options. */
export interface Options {
  /** Requests per second. */
  readonly rate: number;
  /** How long to keep restarting servers. */
  readonly seconds: number;
  /** Whether to print JSON lines. */
  readonly json: boolean;
}

/**
 * Parses the command-line arguments. `--help` prints the usage and exits.
 *
 * @throws UsageError
 */
export function parseOptions(args: readonly string[]): Options {
  return parseArguments(describe(), args).opts<Options>();
}

function describe(): Command {
  return strict(
    new Command('node examples/reverse-proxy/main.ts')
      .description('A reverse proxy before three servers that are killed and come back, while requests go on.')
      .option('--rate <n>', 'requests a second, 1 to 1000', upTo(1000), 200)
      .option('--seconds <n>', 'how long, 1 to 3600', upTo(3600), 10)
      .option('--json', 'one JSON object a line', false)
      .addHelpText('after', '\nExit codes: 0 no request failed, 1 otherwise, 2 the call is wrong.'),
  );
}

function upTo(max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : NaN;
    if (value >= 1 && value <= max) return value;
    throw new InvalidArgumentError(`It must be a whole number from 1 to ${max}.`);
  };
}
