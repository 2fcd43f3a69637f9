import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { allMutants, mutantsIn } from '../all-mutants.js';
import { plantWithTests, uproot, type Mutant } from '../mutants.js';

const root = fileURLToPath(new URL('../../', import.meta.url));
/** A suite hangs if it takes this much more than twice its time without a bug. The bug then counts as found. */
const HANG_MS = 60_000;

function parse(): { groups: [string, readonly Mutant[]][]; json: boolean } {
  const names = Object.keys(allMutants).join(', ');
  const program = new Command('npm run mutants --')
    .description('Plants known bugs in copies of the sources, one at a time, and requires that a named suite fails.')
    .argument('[primitive]', `one of: ${names}; by default all`)
    .option('--folder <path>', 'only the bugs in this folder of src, such as services/jobs')
    .option('--json', 'print one JSON object a line', false)
    .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2));
  program.parse();
  const [primitive] = program.args;
  if (primitive !== undefined && !(primitive in allMutants)) {
    program.error(`error: unknown primitive "${primitive}"; choose one of: ${names}`, { exitCode: 2 });
  }
  const { folder, json } = program.opts<{ folder?: string; json: boolean }>();
  const inFolder = folder === undefined ? allMutants : mutantsIn(folder);
  const groups = Object.entries(inFolder).filter(([name]) => primitive === undefined || name === primitive);
  if (groups.length === 0) program.error(`error: no such bug is planted in src/${folder}; name another folder`);
  return { groups, json };
}

/** The group of processes that runs suites now. */
let group: number | undefined;

/** Runs a suite in a folder; whether it passes. In a group of its own, since a worker that hangs outlives its parent. */
function passes(folder: string, suite: string, timeoutMs?: number): Promise<boolean> {
  const vitest = `${root}node_modules/vitest/vitest.mjs`;
  const args = [vitest, 'run', '--bail=1', '--root', folder, suite];
  const child = spawn(process.execPath, args, {
    cwd: root,
    env: { ...process.env, TEST_SUITE: 'all', TEST_BUDGET: 'thorough' },
    stdio: 'ignore',
    detached: true,
    timeout: timeoutMs,
    killSignal: 'SIGKILL',
  });
  group = child.pid;
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => {
      killGroup();
      resolve(code === 0);
    });
  });
}

/** Ends what is left of the group, if anything is. */
function killGroup(): void {
  if (group === undefined) return;
  try {
    process.kill(-group, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
  group = undefined;
}

/** The time limit of a mutant's suite. The suite must pass without the bug, or its failure would say nothing. */
async function timeLimitOf(mutant: Mutant): Promise<number> {
  const harmless: Mutant = { ...mutant, name: 'no bug', replace: mutant.find };
  const start = performance.now();
  const isSound = await passes(plantWithTests(harmless), mutant.suite);
  uproot(harmless);
  if (!isSound) throw new Error(`${mutant.suite} fails without any bug`);
  return Math.ceil(2 * (performance.now() - start)) + HANG_MS;
}

/** The mutants that their suites do not find. */
async function survivorsOf(mutants: readonly Mutant[]): Promise<string[]> {
  const limits = new Map<string, number>();
  const survivors: string[] = [];
  for (const mutant of mutants) {
    if (!limits.has(mutant.suite)) limits.set(mutant.suite, await timeLimitOf(mutant));
    const found = !(await passes(plantWithTests(mutant), mutant.suite, limits.get(mutant.suite)));
    uproot(mutant);
    if (!found) survivors.push(mutant.name);
    process.stderr.write(`${found ? 'found   ' : 'SURVIVES'} ${mutant.name}\n`);
  }
  return survivors;
}

for (const [signal, exitCode] of [
  ['SIGINT', 130],
  ['SIGTERM', 143],
] as const) {
  process.once(signal, () => {
    killGroup();
    rmSync(new URL('../../.mutants/', import.meta.url), { recursive: true, force: true });
    process.exit(exitCode);
  });
}

const { groups, json } = parse();
for (const [primitive, mutants] of groups) {
  const survivors = await survivorsOf(mutants);
  const result = { primitive, planted: mutants.length, killed: mutants.length - survivors.length, survivors };
  if (json) console.log(JSON.stringify(result));
  else console.log(`${primitive}: ${result.killed} of ${result.planted} planted bugs are found`);
  if (survivors.length > 0) process.exitCode = 1;
}
