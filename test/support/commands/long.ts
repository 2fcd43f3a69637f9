import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { statSync } from 'node:fs';
import { Command, InvalidArgumentError, Option } from 'commander';
import { parseSeed } from '../budget.js';
import { commandOf, LONG_SCRIPTS, longSteps, type LongStep } from './long-steps.js';

const INTERRUPTED = 130;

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
  console.log(`== ${commandOf(step)}`);
  const { status, signal } = spawnSync('npm', ['run', '--silent', step.script, '--', ...step.args], {
    stdio: 'inherit',
    env: { ...process.env, TEST_SEED: undefined, ...step.env },
  });
  if (signal === 'SIGINT' || status === INTERRUPTED) process.exit(INTERRUPTED);
  return status === 0;
}

const program = new Command('npm run test:long --')
  .description('Runs all tests with long budgets and new seeds, then simulations, kills, runtimes and planted bugs.')
  .argument('[folder]', 'only what belongs to this folder, such as services/jobs; all takes hours', folderOf)
  .addOption(new Option('--seed <number>', 'the first seed; by default a new one').env('TEST_SEED').argParser(seedOf))
  .addOption(new Option('--only <scripts...>', 'only the steps of these scripts').choices(LONG_SCRIPTS))
  .option('--list', 'print the steps, and run none', false)
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
  .parse();
const { seed = randomInt(1, 1e9), only, list } = program.opts<{ seed?: number; only?: string[]; list: boolean }>();
const [folder] = program.processedArgs as [string?];
const steps = longSteps(seed, folder).filter(({ script }) => only?.includes(script) ?? true);
if (steps.length === 0)
  program.error(`error: nothing to run in test/${folder}; name another folder, or leave out --only`);

console.log(`Seed ${seed}. Repeat this run with --seed ${seed}.`);
if (list) {
  for (const step of steps) console.log(commandOf(step));
} else {
  const failed = steps.filter((step) => !runStep(step));
  for (const step of failed) console.log(`Failed: ${commandOf(step)}`);
  console.log(`Seed ${seed}: ${steps.length - failed.length} of ${steps.length} steps passed.`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}
