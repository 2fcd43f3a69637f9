import { spawnSync } from 'node:child_process';
import { Command } from 'commander';
import { affectedTests } from '../affected.ts';
import { suiteOfFile, suitesOf, testFiles } from '../suites.ts';

const program = new Command('npm run test:changed --')
  .description('Runs the tests that import a changed file, and those that read files or start processes.')
  .option('--since <commit>', 'the changes since this commit, including the uncommitted ones', 'HEAD')
  .option('--system', 'also run system tests, which need servers', false)
  .option('--list', 'print the test files instead of running them', false)
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
  .parse();
const { since, system, list } = program.opts<{ since: string; system: boolean; list: boolean }>();

function listFiles(...args: string[]): string[] {
  const { status, stdout } = spawnSync('git', args, { encoding: 'utf8', maxBuffer: Infinity });
  if (status !== 0) program.error(`error: --since is "${since}"; name a commit, a tag or a branch of this repository`);
  return stdout.split('\0').filter(Boolean);
}

const changed = [
  ...listFiles('diff', '--name-only', '--no-renames', '-z', `${since}^{commit}`),
  ...listFiles('ls-files', '--others', '--exclude-standard', '-z'),
];
const suite = system ? 'gate' : 'quick';
const candidates = testFiles().filter((file) => suitesOf(suite).includes(suiteOfFile(file)));
const tests = affectedTests(candidates, changed);
console.error(`${changed.length} changed files can affect ${tests.length} of ${candidates.length} test files.`);
if (list) for (const test of tests) console.log(test);
else if (tests.length > 0) {
  // The list can be longer than a command line on Windows.
  const { startVitest } = await import('vitest/node');
  process.env['TEST_SUITE'] = suite;
  process.argv.push('run'); // for `needsVite` in vitest.config.ts
  await (await startVitest('test', tests, { run: true })).exit();
}
