import { Command, InvalidArgumentError } from 'commander';
import { parseArguments, strict } from '../helpers/command-line.ts';

/** The command-line options. */
export interface Options {
  /** Requests per second. */
  readonly rate: number;
  /** Whether the new version fails on the last server, forcing a rollback. */
  readonly breakLast: boolean;
  /** Whether to print JSON lines. */
  readonly json: boolean;
}

/**
 * Parses the command-line arguments. `--help` prints the usage and exits.
 *
 * @throws UsageError
 */
export function parseOptions(args: readonly string[]): Options {
  const program = parseArguments(describe(), args);
  return program.opts<Options>();
}

function describe(): Command {
  return strict(
    new Command('node examples/rolling-restart/main.ts')
      .description('Restarts three HTTP servers with a new version, one after the other, while requests go on.')
      .option('--rate <n>', 'requests a second, 1 to 1000', rate, 200)
      .option('--break-last', 'the new version does not get well on the last server, so that all go back', false)
      .option('--json', 'one JSON object a line', false)
      .addHelpText(
        'after',
        '\nExit codes: 0 no request failed and it came to the end that was expected, 1 otherwise, 2 the call is wrong.',
      ),
  );
}

function rate(text: string): number {
  const value = /^\d+$/.test(text) ? Number(text) : NaN;
  if (value >= 1 && value <= 1000) return value;
  throw new InvalidArgumentError('It must be a whole number from 1 to 1000.');
}
