import { readdirSync } from 'node:fs';
import { SingleBar } from 'cli-progress';
import { Command, CommanderError, InvalidArgumentError } from 'commander';
import { chooseBuilds, DEFAULT_BUILDS, isBuildName } from '../../bench/compare/builds.ts';
import { DEFAULTS, runSuite, SAME_BUILD, type Report, type Result, type Suite } from '../../bench/harness.ts';
import { median } from '../../bench/statistics.ts';
import { installBenchPackages } from './packages.ts';
import { formatTable } from './table.ts';

interface Flags {
  readonly seconds?: number;
  readonly rounds?: number;
  readonly warmUp?: number;
  readonly blocks?: number;
  readonly only?: readonly string[];
  readonly against?: readonly string[] | false;
  readonly json: boolean;
}

interface SuiteModule {
  readonly default: Suite;
  readonly report?: Report;
  readonly defaults?: typeof DEFAULTS;
}

const suites = readdirSync(new URL('../../bench/suites/', import.meta.url))
  .filter((file) => file.endsWith('.ts'))
  .map((file) => file.slice(0, -'.ts'.length))
  .sort();

async function main(): Promise<void> {
  const { suite, flags } = parseArguments();
  installBenchPackages();
  chooseBuilds(flags.against === false ? [] : (flags.against ?? DEFAULT_BUILDS));
  const file = new URL(`../../bench/suites/${suite}.ts`, import.meta.url);
  const { default: makeCases, report = table, defaults = DEFAULTS } = (await import(file.href)) as SuiteModule;
  const { seconds = defaults.seconds, rounds = defaults.rounds, warmUp = Math.min(rounds - 1, 6), only = [''] } = flags;
  const { blocks = Math.min(Math.ceil(rounds / 6), 3) } = flags;
  const bar = new SingleBar({ format: '{bar} {percentage} % {what}', stream: process.stderr, clearOnComplete: true });
  const all = await makeCases();
  const cases = all.filter(({ name }) => only.some((text) => name.includes(text)));
  bar.start(1, 0, { what: '' });
  const progress = (done: number, total: number, what: string): void => bar.update(done / total, { what });
  const results = await runSuite(suite, cases, { seconds, rounds, warmUp, blocks, progress });
  for (const one of all) if (!cases.includes(one)) await one.close?.();
  bar.stop();
  if (cases.length === 0) {
    process.stderr.write(`No case of ${suite} has "${only.join('" or "')}" in its name.\n`);
    process.exit(2);
  }
  process.stderr.write(noiseOf(results.filter((result) => cases.some(({ name }) => name === result.case))));
  const text = report(results, { seconds, rounds });
  process.stdout.write(flags.json ? results.map((result) => `${JSON.stringify(result)}\n`).join('') : text);
}

function parseArguments(): { suite: string; flags: Flags } {
  const command = new Command('npm run bench --')
    .argument('<suite>', `one of: ${suites.join(', ')}`, (value) => {
      if (suites.includes(value)) return value;
      throw new InvalidArgumentError(`The suites are: ${suites.join(', ')}.`);
    })
    .option('--seconds <s>', 'about how long one round of one case takes', atLeast(0.001))
    .option('--rounds <n>', 'rounds, of which the median counts', atLeast(1))
    .option('--warm-up <n>', 'the most warm-up rounds (default: one fewer than --rounds, at most 6)', atLeast(0))
    .option(
      '--blocks <n>',
      'blocks of rounds, each in new processes (default: one per 6 rounds, at most 3)',
      atLeast(1),
    )
    .option('--only <text...>', 'only the cases whose name contains one of these texts')
    .option(
      '--against <builds...>',
      `same, the last release's version, or the folder of a built package (default: ${DEFAULT_BUILDS.join(' ')})`,
      addBuild,
    )
    .option('--no-against', 'measure no other build of quorate')
    .option('--json', 'one JSON object a line', false)
    .exitOverride();
  try {
    command.parse();
  } catch (error) {
    if (error instanceof CommanderError) process.exit(error.exitCode === 0 ? 0 : 2);
    throw error;
  }
  return { suite: command.processedArgs[0] as string, flags: command.opts<Flags & Record<string, unknown>>() };
}

function addBuild(name: string, names: readonly string[] = []): string[] {
  if (isBuildName(name)) return [...names, name];
  throw new InvalidArgumentError(`It must be ${DEFAULT_BUILDS.join(', ')}, or a folder with a dist folder.`);
}

function atLeast(min: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (value >= min && Number.isFinite(value)) return Number.isInteger(min) ? Math.round(value) : value;
    throw new InvalidArgumentError(`It must be a number of at least ${min}.`);
  };
}

/** Summarizes measurement noise, for suites that compare the current build with itself. */
function noiseOf(results: readonly Result[]): string {
  const ratios = results.flatMap(({ peer, ratio }) => (peer === SAME_BUILD && ratio ? [ratio[1]] : []));
  if (ratios.length === 0) return '';
  const [middle, low, high] = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map((one) => one.toFixed(2));
  return `The same build against itself: median ratio ${middle}, from ${low} to ${high} in ${ratios.length} cases.\n`;
}

function table(results: readonly Result[]): string {
  const short = (value: number): string => value.toLocaleString('en', { maximumSignificantDigits: 3 });
  const rows = results.map(({ case: name, unit, value, peer, first, ratio }) => {
    const [low, middle, high] = ratio?.map((one) => one.toFixed(2)) ?? [];
    return [name, peer ?? 'quorate', short(value), short(first), unit, ratio ? `${middle} (${low}-${high})` : ''];
  });
  return formatTable(
    { case: 'left', by: 'left', median: 'right', first: 'right', unit: 'left', 'ours / theirs (quartiles)': 'right' },
    rows,
  );
}

await main();
