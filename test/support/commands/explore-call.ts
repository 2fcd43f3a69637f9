import { Command, InvalidArgumentError } from 'commander';
import { models } from '../../stress/models/index.ts';
import type { ExploreRun } from './explore-run.ts';

/** The parsed arguments of `npm run explore`. */
export interface ExploreArgs {
  readonly runs: readonly ExploreRun[];
  /** Whether to print JSON lines instead of tables. */
  readonly json: boolean;
}

interface Flags {
  readonly size?: readonly number[];
  readonly depthFirst?: boolean;
  readonly symmetry?: boolean;
  readonly bug?: string;
  readonly maxStates: number;
  readonly seconds?: number;
  readonly json?: boolean;
}

const MAX_SIZE = 1000;
const names = Object.keys(models);
const bugs = Object.entries(models)
  .flatMap(([name, model]) => (model.bugs === undefined ? [] : [`${name} has ${model.bugs.join(' and ')}`]))
  .join('; ');

function number(min: number, max: number, whole = true): (text: string) => number {
  return (text) => {
    const value = Number(text);
    const fits = text.trim() !== '' && value >= min && value <= max && (!whole || Number.isInteger(value));
    if (fits) return value;
    throw new InvalidArgumentError(`It must be a ${whole ? 'whole ' : ''}number from ${min} to ${max}.`);
  };
}

/** Parses a size or a range of sizes: `3` or `3..5`. */
function sizes(text: string): readonly number[] {
  const parse = number(1, MAX_SIZE);
  const [first = NaN, last = first, ...rest] = text.split('..').map(parse);
  if (rest.length > 0 || last < first) throw new InvalidArgumentError('It must be like 3, or like 3..5.');
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/**
 * Parses the command line.
 *
 * @throws CommanderError for invalid arguments, or with exit code 0 after printing the help
 */
export function parseExploreArgs(args: readonly string[]): ExploreArgs {
  const program = exploreProgram().parse(args, { from: 'user' });
  const flags = program.opts<Flags & Record<string, unknown>>();
  return { runs: runsOf(program, flags), json: flags.json === true };
}

function exploreProgram(): Command {
  return new Command('npm run explore --')
    .description(
      'Visits every state of models and checks their properties; stops at a violation or at a bound. Several models or ' +
        'sizes are several runs, each in a process of its own, one a core at a time; bounds are for each.',
    )
    .argument('[models...]', `all, or some of: ${names.join(', ')}`)
    .option('--size <sizes>', 'how large models are, like 3 or 3..5: what it counts is printed', sizes)
    .option('--depth-first', 'search depth-first: less memory, longer counterexamples')
    .option('--symmetry', 'explore one of the states that differ in the names of equal parts only')
    .option('--bug <name>', `plant a bug, for models that have some: ${bugs}`)
    .option('--max-states <number>', 'stop at this many states', number(1, 2 ** 31), 50_000_000)
    .option('--seconds <number>', 'stop after so long', number(0.001, 1e9, false))
    .option('--json', 'print one JSON object a line, one a run, in the order in which they were asked for')
    .addHelpText('after', '\nExit codes: 0 nothing is violated, 1 something is, 2 wrong call.')
    .configureOutput({ outputError: () => {} }) // the caller prints the error
    .exitOverride();
}

/** Lists one run for each requested model and size, grouped by model. */
function runsOf(program: Command, flags: Flags): readonly ExploreRun[] {
  const requested = program.args;
  if (requested.length === 0) program.error(`which model? choose one of: ${names.join(', ')}`);
  const chosen = requested.flatMap((name) => (name === 'all' ? names : [name]));
  const { size, json: _, ...options } = flags;
  return chosen.flatMap((model) => {
    checkModel(program, flags, model);
    const { defaultSize } = models[model]!;
    return (size ?? [defaultSize]).map((each): ExploreRun => ({ ...options, model, size: each }));
  });
}

function checkModel(program: Command, flags: Flags, name: string): void {
  const model = Object.hasOwn(models, name) ? models[name]! : program.error(unknownModel(name));
  const size = flags.size?.at(-1) ?? 0;
  if (size > model.maxSize) program.error(`--size is ${size}; ${name} takes at most ${model.maxSize} ${model.sizeOf}`);
  if (flags.bug !== undefined && model.bugs?.includes(flags.bug) !== true) {
    program.error(`--bug is "${flags.bug}"; ${name} has ${model.bugs?.join(' and ') ?? 'none'}`);
  }
  if (flags.symmetry === true && model.runSymmetric === undefined) program.error(`${name} has no symmetry`);
}

function unknownModel(name: string): string {
  return `unknown model "${name}"; choose one of: ${names.join(', ')}`;
}
