import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { statSync } from 'node:fs';
import { Command, InvalidArgumentError, Option } from 'commander';
import { sum } from '../../../src/core/arithmetic.ts';
import { parseSeed } from '../budget.ts';
import { continueRun, loadRun, stepsOf, type LongRun } from './long-run.ts';
import { commandOf, LONG_SCRIPTS, longSteps, type LongStep } from './long-steps.ts';

const INTERRUPTED = 130;
const RUN_FILE = '.reports/long.json';

/** Parses a folder such as `services/jobs`, with an optional `src/` or `test/` prefix. */
function folderOf(text: string): string {
  const folder = text.replace(/^(\.\/)?((src|test)\/)?|\/+$/g, '');
  if (/^\w/.test(folder) && statSync(`test/${folder}`, { throwIfNoEntry: false })?.isDirectory()) return folder;
  throw new InvalidArgumentError('Name a folder of test, such as services/jobs.');
}

function seedOf(text: string): number {
  try {
    return parseSeed(text);
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}

function runStep(step: LongStep): boolean {
  console.log(`== ${step.name}: ${commandOf(step)}`);
  const { status, signal } = spawnSync('npm', ['run', '--silent', step.script, '--', ...step.args], {
    stdio: 'inherit',
    env: { ...process.env, TEST_SEED: undefined, ...step.env },
  });
  if (signal === 'SIGINT' || status === INTERRUPTED) process.exit(INTERRUPTED);
  return status === 0;
}

const names = [...new Set([...longSteps(1).map(({ name }) => name), ...LONG_SCRIPTS])];
const program = new Command('npm run test:long --')
  .description('Runs all tests with long budgets and new seeds, then simulations, kills, runtimes and planted bugs.')
  .argument('[folder]', 'only what belongs to this folder, such as services/jobs', folderOf)
  .addOption(new Option('--seed <number>', 'the first seed; by default a new one').env('TEST_SEED').argParser(seedOf))
  .addOption(new Option('--only <names...>', 'only these steps, or the steps of these scripts').choices(names))
  .addOption(new Option('--resume', 'continue the last run: skip the steps that passed').conflicts(['seed', 'only']))
  .option('--list', 'print the steps, and run none', false)
  .addOption(new Option('--json', 'like --list, with one JSON object a line'))
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
  .parse();
const options = program.opts<{ seed?: number; only?: string[]; resume?: true; list: boolean; json?: true }>();

function chooseRun(): LongRun {
  const [folder] = program.processedArgs as [string?];
  if (!options.resume) return { seed: options.seed ?? randomInt(1, 1e9), folder, only: options.only, passed: {} };
  if (folder !== undefined) program.error('error: --resume keeps the folder of the last run; leave the folder out');
  return loadRun(RUN_FILE) ?? program.error(`error: ${RUN_FILE} does not exist; start a run without --resume`);
}

const run = chooseRun();
const { seed, passed } = run;
const steps = stepsOf(run);
if (steps.length === 0)
  program.error(`error: nothing to run in test/${run.folder}; name another folder, or leave out --only`);

function printSteps(): void {
  const printRow = (name: string, planned: string, took: string, command = ''): void =>
    console.log(`${name.padEnd(20)} ${planned.padStart(7)} ${took.padStart(6)}  ${command}`);
  printRow('Minutes', 'planned', 'took');
  for (const step of steps)
    printRow(step.name, `${step.minutes}`, passed[step.name]?.toFixed(1) ?? '-', commandOf(step));
  printRow('total', `${sum(steps.map(({ minutes }) => minutes))}`, sum(Object.values(passed)).toFixed(1));
}

if (options.json) {
  for (const { name, minutes } of steps) console.log(JSON.stringify({ name, minutes, seed }));
} else if (options.list) {
  printSteps();
} else {
  console.log(`Seed ${seed}. Repeat this run with --seed ${seed}, or continue it with --resume.`);
  const failed = continueRun(RUN_FILE, run, runStep);
  printSteps();
  for (const step of failed) console.log(`Failed: ${commandOf(step)}`);
  console.log(`Seed ${seed}: ${steps.length - failed.length} of ${steps.length} steps passed.`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}
