import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { readReport, type Report } from '../../../scripts/test-report.js';
import { ACCEPTED, RELEASE } from '../../compat/previous/accepted.js';
import { checkOut, wasEdited } from '../../compat/previous/checkout.js';
import { verdictOn } from '../../compat/previous/verdict.js';
import { groupOf, suiteOfFile } from '../suites.js';

const program = new Command('npm run test:previous --')
  .description("Runs the last release's tests, unedited, against today's source.")
  .argument('[paths...]', 'only the files whose path contains one of these')
  .option('--all', "also the system tests that are the same today, which today's suite runs anyway", false)
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
  .parse();
if (spawnSync('git', ['cat-file', '-e', RELEASE]).status !== 0)
  program.error(`error: the history lacks the commit ${RELEASE}; run "git fetch --unshallow"`);

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-previous-')));
process.on('exit', () => rmSync(folder, { recursive: true }));
process.on('SIGINT', () => process.exit(130));
checkOut(RELEASE, folder);

function isWanted(file: string): boolean {
  // The tooling tests check the repository, not the library.
  if (!file.endsWith('.test.ts') || file.startsWith('test/tooling/') || suiteOfFile(file) === 'long') return false;
  if (program.args.length > 0 && !program.args.some((path) => file.includes(path))) return false;
  return suiteOfFile(file) === 'quick' || program.opts<{ all: boolean }>().all || wasEdited(file, folder, '.');
}

const files = readdirSync(join(folder, 'test'), { recursive: true, encoding: 'utf8' })
  .map((file) => `test/${file}`)
  .filter(isWanted);
if (files.length === 0) program.error('error: no test file matches; check the paths, or pass --all');

function run(group: string, at: number): Report {
  const output = resolve(`.reports/previous-${at}.json`);
  rmSync(output, { force: true });
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--reporter=json', `--outputFile=${output}`];
  spawnSync(process.execPath, [...vitest, ...files.filter((file) => groupOf(file) === group)], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'inherit'],
    env: { ...process.env, TEST_SUITE: 'gate', TEST_BUDGET: undefined, TEST_SEED: undefined },
  });
  return readReport(output);
}

console.log(`Running ${files.length} test files of ${RELEASE}.`);
const report = [...new Set(files.map(groupOf))].map(run).reduce((all, one) => ({
  numPassedTests: all.numPassedTests + one.numPassedTests,
  numFailedTests: all.numFailedTests + one.numFailedTests,
  testResults: [...all.testResults, ...one.testResults],
}));
const { accepted, broken, stale } = verdictOn(report, join(folder, 'test'), ACCEPTED);
const finished = report.testResults.filter((file) => file.assertionResults.every(({ status }) => status !== 'pending'));
const unfinished = files.filter((file) => !finished.some(({ name }) => name === join(folder, file)));
for (const { test, message } of broken) console.log(`Broken: ${test}\n  ${message?.split('\n', 1)[0]}`);
for (const test of stale) console.log(`Did not fail; remove it from test/compat/previous/accepted.ts: ${test}`);
for (const file of unfinished) console.log(`Did not finish: ${file}`);
console.log(
  `${RELEASE}: ${report.numPassedTests} tests pass, ${accepted} differ as accepted, ${broken.length} are broken`,
);
process.exitCode = broken.length + stale.length + unfinished.length === 0 ? 0 : 1;
