import { rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { Command } from 'commander';
import { allMutants, mutantsIn } from '../all-mutants.ts';
import { copyProject, plantIn, type Mutant } from '../mutants.ts';
import { parseShard, type Shard } from './shard.ts';
import { SuiteRunner } from './suite-runner.ts';

/** A suite counts as hung after three times its normal duration plus this margin. A hang counts as finding the bug. */
const HANG_MS = 20_000;
const LONGEST_SUITE_MS = 1_800_000;

/** `UNTRIED` means that the suite fails even without the bug, so a failure would prove nothing. */
type Verdict = 'found' | 'hangs' | 'SURVIVES' | 'UNTRIED';

function parse(): { groups: [string, readonly Mutant[]][]; json: boolean } {
  const names = Object.keys(allMutants).join(', ');
  const program = new Command('npm run mutants --')
    .description('Plants known bugs in copies of the sources, one at a time, and requires that a named suite fails.')
    .argument('[primitives...]', `some of: ${names}; by default all`)
    .option('--folder <path>', 'only the bugs in this folder of src, such as storage')
    .option('--name <texts...>', 'only the bugs whose names contain one of these texts')
    .option('--shard <part>', 'only the bugs of one part of the suites, such as 2/8', parseShard)
    .option('--json', 'print one JSON object a line', false)
    .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
    .parse();
  const unknown = program.args.find((primitive) => !(primitive in allMutants));
  if (unknown !== undefined) program.error(`error: unknown primitive "${unknown}"; choose one of: ${names}`);
  const {
    folder,
    name: texts,
    shard,
    json,
  } = program.opts<{ folder?: string; name?: string[]; shard?: Shard; json: boolean }>();
  const isNamed = ({ name }: Mutant): boolean => texts?.some((text) => name.includes(text)) ?? true;
  const allSuites = [...new Set(Object.values(allMutants).flatMap((mutants) => mutants.map(({ suite }) => suite)))];
  const isInShard = ({ suite }: Mutant): boolean =>
    shard === undefined || allSuites.indexOf(suite) % shard.count === shard.index - 1;
  const groups = Object.entries(folder === undefined ? allMutants : mutantsIn(folder))
    .filter(([primitive]) => program.args.length === 0 || program.args.includes(primitive))
    .map(([primitive, mutants]): [string, Mutant[]] => [primitive, mutants.filter(isNamed).filter(isInShard)])
    .filter(([, mutants]) => mutants.length > 0);
  if (groups.length === 0) program.error('error: no such bug is planted; give another folder or name');
  return { groups, json };
}

/** Plants each mutant in turn, and runs the suite that they share. */
async function testMutants(folder: string, runner: SuiteRunner, mutants: readonly Mutant[]): Promise<void> {
  const suite = mutants[0]?.suite;
  if (suite === undefined) return;
  const start = performance.now();
  if ((await runner.run(suite, LONGEST_SUITE_MS)) !== 'passes') {
    for (const mutant of mutants) verdicts.set(mutant, 'UNTRIED');
    return;
  }
  const timeoutMs = Math.ceil(3 * (performance.now() - start)) + HANG_MS;
  for (const mutant of mutants) {
    const restore = plantIn(folder, mutant);
    const outcome = await runner.run(suite, timeoutMs);
    restore();
    verdicts.set(mutant, ({ passes: 'SURVIVES', fails: 'found', hangs: 'hangs' } as const)[outcome]);
  }
}

/** Processes suites until none is left. The thorough budget is used only for bugs that the quick budget misses. */
async function work(lane: number): Promise<void> {
  const folder = copyProject(`${process.pid}-${lane}`);
  const quick = new SuiteRunner(folder, 'quick');
  const thorough = new SuiteRunner(folder, 'thorough');
  const stop = (): void => [quick, thorough].forEach((runner) => runner.stop());
  process.once('exit', () => {
    stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  for (let suite = suites.shift(); suite !== undefined; suite = suites.shift()) {
    const mutants = chosen.filter((mutant) => mutant.suite === suite);
    await testMutants(folder, quick, mutants);
    await testMutants(folder, thorough, mutants.filter(isMissed));
    for (const mutant of mutants)
      process.stderr.write(`${verdicts.get(mutant)!.padEnd(8)} ${mutant.name} (${suite})\n`);
  }
  stop();
}

function isMissed(mutant: Mutant): boolean {
  return verdicts.get(mutant) !== 'found' && verdicts.get(mutant) !== 'hangs';
}

process.once('SIGINT', () => process.exit(130));
process.once('SIGTERM', () => process.exit(143));

const { groups, json } = parse();
const chosen = groups.flatMap(([, mutants]) => mutants);
const suites = [...new Set(chosen.map(({ suite }) => suite))];
const verdicts = new Map<Mutant, Verdict>();
await Promise.all(Array.from({ length: Math.min(suites.length, availableParallelism()) }, (_, lane) => work(lane)));
for (const [primitive, mutants] of groups) {
  const survivors = mutants.filter(isMissed).map(({ name }) => name);
  const result = { primitive, planted: mutants.length, killed: mutants.length - survivors.length, survivors };
  if (json) console.log(JSON.stringify(result));
  else console.log(`${primitive}: ${result.killed} of ${result.planted} planted bugs are found`);
  if (survivors.length > 0) process.exitCode = 1;
}
