import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { parseShard, type Shard } from '../tests/shard.ts';
import { runtimes, type Runtime } from './runtimes.ts';

/** The command-line options. */
export interface Options {
  readonly runtimes: readonly Runtime[];
  readonly quick: boolean;
  readonly shard?: Shard;
  readonly json: boolean;
  readonly allowMissing: boolean;
}

/** Parses the arguments. Exits after `--help`, or with code 2 on a usage error. */
export function parseOptions(): Options {
  const names = runtimes.map(({ name }) => name).join(', ');
  const command = new Command('npm run matrix --')
    .description(
      'Runs the tests of the gate on several versions of Node. In each, in the oldest and newest Node that engines allows,\n' +
        'and in bun and deno, loads the packed tarball by import and by require and tries it out.',
    )
    .addOption(
      new Option('--only <names>', `some of: ${names} (a comma between two)`)
        .argParser(parseRuntimes)
        .default(runtimes, 'all'),
    )
    .option('--quick', 'leave the tests out', false)
    .option('--shard <part>', 'only one part of the test files, such as 2/8', parseShard)
    .option('--json', 'one JSON object a line on standard output', false)
    .option('--allow-missing', 'exit with 0 although a runtime could not be had', false)
    .helpOption('--help', 'print this')
    .addHelpText('after', help())
    .allowExcessArguments(false)
    .exitOverride();
  try {
    command.parse();
  } catch (error) {
    if (error instanceof CommanderError) process.exit(error.exitCode === 0 ? 0 : 2);
    throw error;
  }
  const { only, ...flags } = command.opts<Omit<Options, 'runtimes'> & { only: readonly Runtime[] }>();
  return { runtimes: only, ...flags };
}

function parseRuntimes(text: string): Runtime[] {
  const requested = text.split(',').map((name) => name.trim());
  const unknown = requested.find((name) => !runtimes.some((runtime) => runtime.name === name));
  if (unknown !== undefined)
    throw new InvalidArgumentError(`There is no "${unknown}", but ${runtimes.map(({ name }) => name).join(', ')}.`);
  return runtimes.filter(({ name }) => requested.includes(name));
}

function help(): string {
  const variables = runtimes.map(({ variable }) => variable).join(', ');
  return (
    `\nRuntimes are installed from the npm registry for the time of the run. An environment variable can name a\n` +
    `program instead: ${variables}.\n` +
    '\nExit codes: 0 all is well, 1 something failed or could not be had, 2 the call is wrong.'
  );
}
