import { Command } from 'commander';
import { parseArguments, strict, wholeNumber } from '../helpers/command-line.ts';

/** The command-line options. */
export interface Options {
  /** Whether to open an interactive page and keep running after the rollback. */
  readonly keep: boolean;
  /** The page's port; 0 selects any free port. */
  readonly port: number;
  /** How long members of the bad version run until they fail, in seconds. */
  readonly failsAfter: number;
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
    new Command('node examples/supervised/main.ts')
      .description('Runs three members of a store under load, and deploys a version that fails after a while.')
      .option(
        '--fails-after <seconds>',
        'how long the bad version runs until it fails, 1 to 600',
        wholeNumber(1, 600),
        5,
      )
      .option('--keep', 'opens a page to watch, kill and deploy, and goes on until Ctrl-C', false)
      .option('--port <n>', 'the port of that page', wholeNumber(0, 65_535), 0)
      .option('--json', 'one JSON object a line', false)
      .addHelpText('after', '\nExit codes: 0 it went back and no call failed, 1 otherwise, 2 the call is wrong.'),
  );
}
