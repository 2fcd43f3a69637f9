import { Command, InvalidArgumentError } from 'commander';
import { parseArguments, strict, wholeNumber } from '../helpers/command-line.ts';

/** The command-line options. */
export interface Options {
  /** The number of times to kill the leader. */
  readonly kills: number;
  /** How often the API server compacts the store, in seconds. */
  readonly compactEvery: number;
  /** The name or path of kube-apiserver. */
  readonly apiServer: string;
  /** The file that gets the output of all servers. */
  readonly log?: string;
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
    new Command('node examples/kubernetes-store/main.ts')
      .description(
        'Runs kube-apiserver on three quorate members, and kills their leader while objects are written and watched.',
      )
      .option('--kills <n>', 'how often the leader is killed, 0 to 500', wholeNumber(0, 500), 5)
      .option('--compact-every <seconds>', 'how often the API server compacts, 1 to 3600', wholeNumber(1, 3600), 10)
      .option('--api-server <program>', "from conda-forge's kubernetes-server", notEmpty, 'kube-apiserver')
      .option('--log <file>', 'writes the output of all servers there')
      .option('--json', 'one JSON object a line', false)
      .addHelpText(
        'after',
        '\nExit codes: 0 no write is lost and all events came in order, 1 otherwise, 2 the call is wrong or kube-apiserver is missing.',
      ),
  );
}

function notEmpty(text: string): string {
  if (text !== '') return text;
  throw new InvalidArgumentError('It must be the name or the path of a program.');
}
